//go:build bench

package client_test

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/chart"
)

// page documents a run with a table, an account of the faults, and charts.
type page struct {
	n    int
	busy string
	rows []measured
}

// ratios asserts the relations between rows that hold on any machine.
func (p page) ratios(t *testing.T) {
	t.Helper()
	row := func(name string) measured {
		i := slices.IndexFunc(p.rows, func(m measured) bool { return m.name == name })
		if i < 0 {
			t.Fatalf("no row %q", name)
		}
		return p.rows[i]
	}
	with, without := row("90 % sold out, local hint").cpuPerCall(), row("90 % sold out").cpuPerCall()
	if with > without/2 {
		t.Errorf("the local hint spares Redis too little: %.1f µs of CPU a request, %.1f without", with, without)
	}
	if exhausted := row("pool exhausted"); exhausted.waited <= row("one slot").waited {
		t.Errorf("nobody waited for a connection: %s", exhausted.waited)
	}
	for _, name := range []string{"lossy network", "out of memory", "slot migration", "failover"} {
		if m := row(name); m.timeouts+float64(m.busy+m.unknown) == 0 {
			t.Errorf("%s: nothing went wrong", name)
		}
	}
}

func (p page) write(t *testing.T, file string) {
	t.Helper()
	images := filepath.Join(filepath.Dir(file), "..", "images")
	throughput := chart.Bars{
		ID: "throughput", Title: "Answers per second of each load", Description: "The figures are in the table of the page.", Series: []string{"answers/s"},
	}
	latency := chart.Bars{
		ID: "latency", Title: "P50 and P99 of each load, in milliseconds", Description: "The figures are in the table of the page.",
		Series: []string{"P50 ms", "P99 ms"}, Decimals: 1,
	}
	table := make([]string, 0, len(p.rows))
	var stories []string
	for _, m := range p.rows {
		table = append(table, m.line())
		throughput.Groups = append(throughput.Groups, chart.Group{Label: m.name, Values: []float64{math.Round(m.perSecond())}})
		latency.Groups = append(latency.Groups, chart.Group{Label: m.name, Values: []float64{m.quantile(.5), m.quantile(.99)}})
		if m.story != "" {
			stories = append(stories, "- **"+m.name+"**: "+m.story)
		}
	}
	for name, text := range map[string]string{
		file: fmt.Sprintf(pageText, p.n, *benchWorkers, benchBudget.Milliseconds(), benchAgain.Milliseconds(), runtime.NumCPU(), p.busy,
			strings.Join(table, "\n"), strings.Join(stories, "\n"), crowded**benchWorkers, netDelay.Milliseconds()),
		filepath.Join(images, "bench-gateway-throughput.svg"): throughput.File(),
		filepath.Join(images, "bench-gateway-latency.svg"):    latency.File(),
	} {
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

const pageText = `# Gateway under load

%d users, %d requests at once, one ` + "`Gateway.Reserve`" + ` each with a budget of %d ms. After SYSTEM_BUSY a user asks
again %d ms later. During a fault more users come. Client, Redis and its six-node cluster share %d cores
(load average before: %s). ` + "`make bench-gateway`" + ` writes this page.

Answers per second:

![Answers per second of each load](../images/bench-gateway-throughput.svg)

Milliseconds that a call took:

![P50 and P99 of each load, in milliseconds](../images/bench-gateway-latency.svg)

| load | answers/s | P50 ms | P95 | P99 | P99.9 | accepted | sold out (local) | time-outs | unknown | busy | pool wait ms | Redis CPU µs | replica behind, bytes | invariant | duplicates | lost |
|---|---|---|---|---|---|---|---|---|---|---|---|---|---|---|---|---|
%s

What went wrong:

%s
- **pool exhausted**: %d requests at once for 4 connections.
- **slow network**: each reply came %d ms late.

The columns, per call:

- **time-outs**: attempts over budget. **unknown**: a unit may be taken. **busy**: none was.
- **replica behind**: the most that a failover would have lost.
- **invariant**: stock, reservations, markers and answers agree. **duplicates**: users with two reservations.
- **lost**: accepted reservations that a failover took. [A comparison](../operate/reconciliation.md) restores those with an order.
`
