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

var publish = flag.Bool("publish", false, "write docs/reference/performance.md and the figures in the READMEs")

// services names the servers that were measured, with their versions.
var services string

var loadBefore = strings.Fields(string(must(os.ReadFile("/proc/loadavg"))))[0]

func TestMain(m *testing.M) {
	began := time.Now()
	m.Run()
	terminal := resultTable(slices.Concat(inRealShop, results))
	terminal.SetColumnConfigs([]table.ColumnConfig{
		{Number: 1, WidthMax: 36, WidthMaxEnforcer: text.WrapSoft}, {Number: 7, WidthMax: 60, WidthMaxEnforcer: text.WrapSoft},
	})
	fmt.Println(terminal.Render())
	if *publish {
		check(os.WriteFile("../docs/reference/performance.md", []byte(page(began)), 0o644))
		updateReadme("../README.md")
		updateReadme("../README.zh-CN.md")
	}
}

func resultTable(results []result) table.Writer {
	w := table.NewWriter()
	w.SuppressEmptyColumns()
	w.AppendHeader(table.Row{"Work", "Measured", "At a tenth the size", "Ratio", "Aim", "Required", "What it does and does not do"})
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

const pageText = `# Performance

%s

- Machine: %d cores of %s, shared by the daemon, the services and the buyers.
- Load average before the run: %s.
- Software: %s, %s.
- PostgreSQL syncs its commits to disk. Redis keeps no file.

A row that begins with ↳ was measured in the same run as the work above it. Its ratio is the reconciler's figure divided
by its own. Counts and ratios carry over to other machines better than times do. A figure with a range is the median of three turns.

An *aim* is what we would like to reach. It is only reported, and [the last section](#what-limits-each) says why one is missed.
What is *required* catches a regression. It stands at least a fifth away from what is usually measured, so that noise does not break it.
For a time it leaves more room, since a virtual machine may be half as fast on another day.

## A busy, old shop

The shop has 10,000 [scopes](../learn/concepts.md) that Redis still holds, 100,000 past ones, and 3 million orders. The daemon has its default
settings, with ` + "`mode: act` and `returns.enabled: true`" + `. Only the release limit is lifted, which would
halt so many releases at once. A proxy delays each answer of Redis and PostgreSQL by a millisecond, and
counts the round trips. RocketMQ is not delayed, since clients dial the address that a broker announces.
The loop and the job queues work through the same proxy and beside the same buyers, in an empty shop. They run in
the buyers' process, and so share a core with them, which the daemon does not.

%s

## Single parts

Here the shop is empty, nobody buys, and all connections are local. So these rows show the cost of the code itself.

%s

## What limits each

%s`

func page(began time.Time) string {
	intro := fmt.Sprintf("`make bench` wrote this page on %s, in %.0f minutes. It fails if a row breaks what is required.\n"+
		"`make bench-quick` prints the shorter rows. For a gateway under load, see [its own page](bench-gateway.md).",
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

// updateReadme renews each number that is followed by a comment with the name of its work.
func updateReadme(path string) {
	readme := string(must(os.ReadFile(path)))
	for _, r := range inRealShop {
		mark := "<!-- " + r.work + " -->"
		readme = regexp.MustCompile(`[\d,.]+`+regexp.QuoteMeta(mark)).ReplaceAllLiteralString(readme, figure(r.value, "")+mark)
	}
	check(os.WriteFile(path, []byte(readme), 0o644))
}
