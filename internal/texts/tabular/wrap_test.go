package tabular

import (
	"strings"
	"testing"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/mattn/go-runewidth"
)

func TestWrappedProseFitsAndKeepsCommandsWhole(t *testing.T) {
	t.Parallel()
	const command = "`reconciler scope pause --activity 10001 --sku 88001 --reason \"价格 有误\"`"
	withoutBlanks := func(text string) string { return strings.Join(strings.Fields(text), "") }

	for _, text := range []string{
		"If the product was withdrawn, stop selling it (" + command + "). A lone ` is an ordinary character of a word.",
		"补上之前，或者商品已下架时，请先停售：" + command + "。之后任务自动关闭，无需其他操作。",
	} {
		for width := 20; width <= 200; width++ {
			wrapped := Wrap(text, width)
			if !strings.Contains(wrapped, command) || withoutBlanks(wrapped) != withoutBlanks(text) {
				t.Fatalf("width %d changes the text:\n%s", width, wrapped)
			}

			for line := range strings.SplitSeq(wrapped, "\n") {
				if runewidth.StringWidth(line) > width && strings.Trim(line, " ().。") != command {
					t.Fatalf("wider than %d: %s", width, line)
				}
			}
		}
	}
}

func TestACommandInAMessageOfPostgreSQLStaysWhole(t *testing.T) {
	t.Parallel()
	const command = `"reconciler migrate evidence --resume"`

	if wrapped := Wrap("the view is suspended: run "+command, 30); !strings.Contains(wrapped, command) {
		t.Error(wrapped)
	}
}

func TestOnlyATableOfProseGivesUpItsColumns(t *testing.T) {
	t.Parallel()
	const sentence = "the consumer has not read this message yet"

	for _, c := range []struct {
		width int
		cell  string
		want  string
	}{
		{0, sentence, "COUNT  WHY\n"},
		{80, sentence, "COUNT  WHY\n"},
		{30, strings.Repeat("9", 40), "COUNT  WHY\n"},
		{30, sentence, "COUNT=7\n  WHY: the consumer has not\n    read this message yet"},
	} {
		sheet := Sheet{Width: c.width}
		sheet.Table(table.Row{"COUNT", "WHY"}, []table.Row{{7, c.cell}})

		if !strings.HasPrefix(sheet.String(), c.want) {
			t.Errorf("width %d:\n%s", c.width, &sheet)
		}
	}
}
