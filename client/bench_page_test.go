//go:build bench

package client_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/dev/devstack/benchpage"
	"github.com/seckill/reconciler/internal/texts/chart"
)

// page documents a run with a table, an account of the faults, and charts.
type page struct {
	n    int
	host string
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
	if m := row("small pool"); m.waited > m.elapsed {
		t.Errorf("requests should wait in the queue, but waited %s for connections in a run of %s", m.waited, m.elapsed)
	}
	for _, name := range []string{"lossy network", "out of memory", "slot migration", "failover"} {
		if m := row(name); m.timeouts+float64(m.busy+m.unknown) == 0 {
			t.Errorf("%s: nothing went wrong", name)
		}
	}
}

func (p page) write(t *testing.T) {
	t.Helper()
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
		latency.Groups = append(latency.Groups, chart.Group{Label: m.name, Values: []float64{m.percentile(50), m.percentile(99)}})
		if m.story != "" {
			stories = append(stories, "- **"+m.name+"**: "+m.story)
		}
	}
	benchpage.Publish(t, "faults", fmt.Sprintf(pageText, benchpage.Number(p.n), *benchWorkers, benchBudget.Milliseconds(), p.host,
		strings.Join(table, "\n"), strings.Join(stories, "\n"), crowded**benchWorkers, netDelay.Milliseconds()))
	benchpage.Replace(t, "bench/images/gateway-throughput.svg", "(?s).+", throughput.File())
	benchpage.Replace(t, "bench/images/gateway-latency.svg", "(?s).+", latency.File())
}

const pageText = `At least %s requests per load, %d at a time, with a budget of %d ms. Client, Redis and a six-node cluster share %s.

| load | answers/s | P50 ms | P95 | P99 | P99.9 | accepted | sold out (local) | timeouts | unknown | busy | pool wait ms | Redis CPU µs | replica lag, bytes | invariant | duplicates | lost |
|---|---|---|---|---|---|---|---|---|---|---|---|---|---|---|---|---|
%s

The injected faults:

%s
- **small pool**: %d concurrent requests, with a pool size of 1.
- **slow network**: each reply was delayed by %d ms.
`
