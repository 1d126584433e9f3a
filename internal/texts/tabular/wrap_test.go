package tabular

import (
	"strings"
	"testing"

	"github.com/mattn/go-runewidth"
)

func TestWrappedProseFitsAndKeepsCommandsWhole(t *testing.T) {
	t.Parallel()
	const command = "`reconciler sale pause --activity 10001 --sku 88001 --reason \"价格 有误\"`"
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

func TestACommandWithoutBackticksStaysWhole(t *testing.T) {
	t.Parallel()

	for _, command := range []string{
		`"reconciler migrate evidence --resume"`,
		`reconciler sale supply --activity 10001 --dry-run --add 500 --reason "delivery 4711"`,
		`reconciler task approve 12 --action resend`,
	} {
		wrapped := Wrap("the view is suspended: run "+command+", and then try again", 30)
		if !strings.Contains(wrapped, command) || !strings.HasSuffix(wrapped, "\n  and then try again") {
			t.Error(wrapped)
		}
	}
}
