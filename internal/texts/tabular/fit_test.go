package tabular

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/mattn/go-runewidth"
)

func TestHowATableIsFitted(t *testing.T) {
	t.Parallel()

	const sentence = "the consumer has not read this message yet"
	const ends = "2026-11-11T02:00:00Z"

	for name, c := range map[string]struct {
		header table.Row
		rows   []table.Row
		want   string
	}{
		"the widest text is wrapped": {table.Row{"COUNT", "WHY"}, []table.Row{{7, sentence}}, `
COUNT  WHY
    7  the consumer has not read
       this message yet`},
		"a command sticks out": {table.Row{"NEEDS YOU", "SEE"}, []table.Row{{"drift", "reconciler report show 12345678"}}, `
NEEDS YOU  SEE
drift
    reconciler report show 12345678`},
		"further columns follow with their key": {table.Row{"SKU", "STARTS", "ENDS"}, []table.Row{{"a", ends, ends}, {"b", ends, "-"}}, `
SKU  STARTS
a    2026-11-11T02:00:00Z
b    2026-11-11T02:00:00Z

SKU  ENDS
a    2026-11-11T02:00:00Z
b    -`},
		"rows without a key are numbered, and equal ones shown once": {table.Row{"SKU", "STARTS", "ENDS"}, []table.Row{{"a", ends, ends}, {"a", "-", ends}}, `
#  SKU  STARTS
1  a    2026-11-11T02:00:00Z
2  a    -

#  ENDS
*  2026-11-11T02:00:00Z`},
	} {
		if got := "\n" + Fit(c.header, c.rows, 35); got != c.want {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestAFittedTableKeepsEveryValueAtAnyWidth(t *testing.T) {
	t.Parallel()

	const command = "`reconciler sale pause --activity 10001 --sku 88001 --reason \"价格 有误\"`"

	header := table.Row{"KIND", "SCOPE", "COUNT", "RESERVATION", "WHAT", "SEEN"}
	rows := []table.Row{{"short row", "unreadable"}}
	whole := []string{command}

	for n := range 12 {
		scope := fmt.Sprintf("a:10001:s:%d:v:7:b:0", 88000+n)
		id := fmt.Sprintf("w3z35gtdmkgldxqabnugkvfq%02d", n)
		seen := fmt.Sprintf("2026-11-11T02:00:%02d+08:00", n)
		what := []string{"If it was withdrawn, run " + command + " now.", "补上之前，或者商品已下架时，请先停售。之后任务自动关闭。", "a\x1b[2Jb"}[n%3]

		rows = append(rows, table.Row{"dead_letter", scope, n, id, what, seen})
		whole = append(whole, scope, id, seen)
	}

	for width := 30; width <= 260; width++ {
		fitted := Fit(header, rows, width)

		for _, value := range whole {
			if !strings.Contains(fitted, value) {
				t.Fatalf("width %d breaks or loses %s:\n%s", width, value, fitted)
			}
		}
		for line := range strings.SplitSeq(fitted, "\n") {
			if (runewidth.StringWidth(line) > width && line != command) || strings.Contains(line, "\x1b") {
				t.Fatalf("width %d: %q", width, line)
			}
		}
	}
}

func TestATableThatFitsLooksAsInAPipe(t *testing.T) {
	t.Parallel()

	rows := []table.Row{{"88001", 5, "在售", "-"}, {"  part", int64(1200), "on sale", 3}, {"88002"}}

	for _, header := range []table.Row{nil, {"SKU", "N", "STATE", "LEFT"}} {
		piped := Render(header, rows)
		if fitted := Fit(header, rows, 80); fitted != piped {
			t.Errorf("in a terminal:\n%s\nin a pipe:\n%s", fitted, piped)
		}
	}
}
