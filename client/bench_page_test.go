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

// page is the documentation of a run: a table, what happened in it, and charts.
type page struct {
	n    int
	busy string
	rows []measured
}

// ratios asserts between rows what does not depend on the machine.
func (p page) ratios(t *testing.T) {
	t.Helper()
	row := func(name string) measured {
		i := slices.IndexFunc(p.rows, func(m measured) bool { return m.name == name })
		if i < 0 {
			t.Fatalf("no row %q", name)
		}
		return p.rows[i]
	}
	with, without := row("90 % sold out, local marker").cpuPerCall(), row("90 % sold out").cpuPerCall()
	if with > without/2 {
		t.Errorf("the local marker spares Redis too little: %.1f µs of CPU a request, %.1f without", with, without)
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
	images := filepath.Join(filepath.Dir(file), "images")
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

The loads of spec §8, each with %d users and %d requests at once, one call of ` + "`Gateway.Reserve`" + ` a request, with a budget of %d ms. Who is told
SYSTEM_BUSY asks again %d ms later with the same ` + "`request_id`" + `, until there is an answer. While something goes wrong, more users come. The client, Redis
and, for buckets, its six-node cluster share %d cores of one machine, whose load average was %s before: above 0 it had other work, and the figures are that
much too low.

` + "`make bench-gateway`" + ` measures again and writes this page.

Answers per second:

![Answers per second of each load](images/bench-gateway-throughput.svg)

Milliseconds that a call took:

![P50 and P99 of each load, in milliseconds](images/bench-gateway-latency.svg)

| load | answers/s | P50 ms | P95 | P99 | P99.9 | accepted | sold out (local) | time-outs | unknown | busy | pool wait ms | Redis CPU µs | replica behind, bytes | invariant | duplicates | lost |
|---|---|---|---|---|---|---|---|---|---|---|---|---|---|---|---|---|
%s

What went wrong:

%s
- **pool exhausted**: %d requests at once for 4 connections.
- **slow network**: each reply came %d ms late; two of them make an accepted request.

Times are the caller's, of all calls, and include the read of what was accepted. Per call: "time-outs", attempts that used up their budget, of which a call has two;
"unknown", nobody knew whether a unit was taken; "busy", no unit was taken, and no answer; "pool wait" and "Redis CPU", of all servers that lived through it.
"replica behind": no replica ever lacked more of its master's stream, which a failover at that moment would lose. "invariant": in each bucket initial = available +
reserved, as many reserved as there are reservations, each with its user's marker, and each told to its user. "duplicates": users with two reservations. "lost":
accepted reservations that are not there any more; only a failover may lose any, each with its unit, so that the bucket's sums still hold. What was lost is what
[reconciliation](protocol.md) finds and repairs once an order exists.

While a slot is on two nodes, its bucket sells nothing: reserve.lua names a key that is on neither node yet, the user's marker, and Redis answers such a script
with TRYAGAIN until the slot has one owner. That is "busy", never "unknown". So move the slots of a sale before it begins.
`
