package bench

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
)

var publish = flag.Bool("publish", false, "write bench/daemon-results.md and the figures that other pages quote")

// services names the servers that were measured, with their versions.
var services string

var loadBefore = strings.Fields(string(must(os.ReadFile("/proc/loadavg"))))[0]

func TestMain(m *testing.M) {
	if percent := os.Getenv(competeVariable); percent != "" {
		burnCPU(must(strconv.ParseFloat(percent, 64)))
	}

	if os.Getenv(buyersVariable) != "" {
		generateLoad()

		return
	}

	began := time.Now()
	m.Run()

	terminal := resultTable(slices.Concat(againstRiver, inRealShop, results))
	terminal.SetColumnConfigs([]table.ColumnConfig{
		{Number: 1, WidthMax: 36, WidthMaxEnforcer: text.WrapSoft}, {Number: 7, WidthMax: 60, WidthMaxEnforcer: text.WrapSoft},
	})
	fmt.Println(terminal.Render())

	if *publish {
		writePage(began)
		updateFigures("../README.md")
		updateFigures("../README.zh-CN.md")
		updateFigures("../docs/reference/performance.md")
	}
}

func resultTable(results []result) table.Writer {
	w := table.NewWriter()
	w.SuppressEmptyColumns()
	w.AppendHeader(table.Row{"Benchmark", "Measured", "At 1/10 scale", "Ratio", "Target", "Required", "Notes"})
	for _, r := range results {
		w.AppendRow(table.Row{r.work, withRange(r.value, r.turns, r.unit), r.tenth, "", r.aim.verdict(r.value, "missed"), r.want.verdict(r.value, "BROKEN"), r.does})
		for _, ref := range r.beside {
			ratio := r.against(ref)
			w.AppendRow(table.Row{
				"↳ " + ref.name, withRange(ref.value, ref.turns, r.unit), "", fmt.Sprintf("%.2f", ratio), ref.aim.verdict(ratio, "missed"), ref.want.verdict(ratio, "BROKEN"), ref.does,
			})
		}
		w.AppendSeparator()
	}
	return w
}

func withRange(median float64, turns []float64, unit string) string {
	if len(turns) == 0 {
		return figure(median, unit)
	}
	return fmt.Sprintf("%s (%s to %s)", figure(median, unit), figure(slices.Min(turns), ""), figure(slices.Max(turns), ""))
}

// figure shows three significant digits. A second run would not repeat more.
func figure(v float64, unit string) string {
	rounded := must(strconv.ParseFloat(fmt.Sprintf("%.3g", v), 64))
	digits := strconv.FormatFloat(rounded, 'f', -1, 64)
	for i := len(digits) - 3; rounded >= 1000 && i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	if unit == "" || unit[0] == '/' {
		return digits + unit
	}
	return digits + " " + unit
}

const pageText = `# Daemon benchmarks

This page has every result, bound and missed target. [Performance](../docs/reference/performance.md) has the sizing.
"Under load" means 1,000 purchases per second.

## Method

%s

- Machine: %d cores of %s, shared by the daemon, the services and the buyers.
- Load average before the run: %s.
- Software: %s, %s.
- PostgreSQL syncs its commits to disk. Redis persistence is off.

Rows marked ↳ are baselines from the same run. The ratio is the reconciler's result divided by the baseline.
Counts and ratios are more portable across machines than times. A result with a range is the median of three trials, unless its note says otherwise.

A *target* is informational, and [Bottlenecks](#bottlenecks) explains any misses.
A *required* bound catches regressions, and fails the run. A virtual machine's speed can vary by a factor of two or three.
So bounds apply only to counts, memory, ratios within the run, and delays that a setting determines.

## A large shop under load

The shop has 10,000 live [buckets](../docs/learn/concepts.md), 100,000 expired ones, and 3 million orders. The daemon uses default
settings, with ` + "`mode: act` and `returns.enabled: true`" + `. The release limit is disabled, because it would
halt this many releases. A proxy adds 1 ms to every Redis and PostgreSQL response and
counts round trips. RocketMQ is not delayed, because clients connect to the broker's advertised address.
The job queues River and asynq run one job per reservation on 100 workers. They and the baseline loop do not fence, so a late order can oversell.
They use the same proxy and load, but an empty shop, and run in the proxy's process. Only the daemon's time includes a wait for the next pass.
asynq and the loop run about 15 minutes before the others, and a virtual machine's speed can change in that time.
During releases, the cores are divided as in the comparison with River, and River takes turns with the daemon.
"At 1/10 scale" is a separate trial in the medium shop, which shows what grows with the size.

%s

## Microbenchmarks

These measure the code alone, with an empty shop, no load and local connections.

%s

## Bottlenecks

%s`

const riverText = `## Releases against River

%s rewrites only this section. It was measured on %s, on %d cores of %s (load average before the run: %s).

The medium shop is [the large one](#a-large-shop-under-load) at a tenth of its size. Each of three turns measures a baseline, a control, River and the daemon.
River has the same backlog, proxy and load, but an empty shop, and runs in the proxy's process.
Redis and the load generator stand for hosts of their own, so each runs on its own core at real-time priority.
The daemon, River, the proxy, PostgreSQL and RocketMQ get the time that these two leave, on any core.

%s

`

// writePage leaves the other sections as they are if only the comparison with River has run.
func writePage(began time.Time) {
	const (
		path        = "daemon-results.md"
		nextHeading = "## A large shop under load"
	)

	content := string(must(os.ReadFile(path)))
	if len(inRealShop)+len(results) > 0 {
		content = page(began)
	}

	if len(againstRiver) > 0 {
		section := fmt.Sprintf(riverText, "`make bench TESTFLAGS='-run AgainstRiver'`", began.UTC().Format(time.DateOnly),
			runtime.NumCPU(), processor(), loadBefore, resultTable(againstRiver).RenderMarkdown())
		content = regexp.MustCompile(`(?s)(## Releases against River.*)?`+nextHeading).ReplaceAllLiteralString(content, section+nextHeading)
	}

	check(os.WriteFile(path, []byte(content), 0o644))
}

func page(began time.Time) string {
	intro := fmt.Sprintf("`make bench` wrote this page on %s, in %.0f minutes. It fails if a result violates its required bound.\n"+
		"`make bench-quick` runs only the short benchmarks. See also [the gateway benchmark](gateway-results.md).",
		began.UTC().Format(time.DateOnly), time.Since(began).Minutes())
	if only := flag.Lookup("test.run").Value.String(); only != "" || *quick {
		intro += "\n\n**This was a partial run: some rows are missing.**"
	}
	var limits strings.Builder
	for _, r := range slices.Concat(inRealShop, results) {
		if r.limit != "" {
			wrapped := text.WrapSoft(fmt.Sprintf("- **%s.** %s", r.work, r.limit), 116)
			fmt.Fprintln(&limits, regexp.MustCompile(` *\n`).ReplaceAllString(strings.TrimSpace(wrapped), "\n  "))
		}
	}
	return fmt.Sprintf(pageText, intro, runtime.NumCPU(), processor(), loadBefore, services, runtime.Version(),
		resultTable(inRealShop).RenderMarkdown(), resultTable(results).RenderMarkdown(), &limits)
}

func processor() string {
	if m := regexp.MustCompile(`model name\s*: (.*)`).FindSubmatch(must(os.ReadFile("/proc/cpuinfo"))); m != nil {
		return string(m[1])
	}
	return runtime.GOARCH
}

func updateFigures(path string) {
	page := withFigures(string(must(os.ReadFile(path))), slices.Concat(againstRiver, inRealShop, results))
	check(os.WriteFile(path, []byte(page), 0o644))
}

// withFigures rewrites each number that is followed by <!-- RESULT --> or <!-- RESULT: BASELINE -->.
func withFigures(page string, rows []result) string {
	update := func(name string, value float64) {
		mark := "<!-- " + name + " -->"
		page = regexp.MustCompile(`[\d,.]+`+regexp.QuoteMeta(mark)).ReplaceAllLiteralString(page, figure(value, "")+mark)
	}

	for _, r := range rows {
		update(r.work, r.value)
		for _, baseline := range r.beside {
			update(r.work+": "+baseline.name, baseline.value)
		}
	}

	return page
}
