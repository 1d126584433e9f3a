package tabular

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
)

func TestControlCharactersAreEscapedHoweverTheTextIsCut(t *testing.T) {
	t.Parallel()

	const typed = "库存\x1b[2J\u009b1m\x9b\u202e\x7f\a\U000e0001\rx\t\r\n"
	const want = `库存\u001b[2J\u009b1m` + "\uFFFD" + `\u202e\u007f\u0007\udb40\udc01x` + "\t\n"

	for size := 1; size <= len(typed); size++ {
		var shown strings.Builder
		terminal := &escaper{to: &shown}

		for chunk := range slices.Chunk([]byte(typed), size) {
			terminal.Write(chunk)
		}

		if shown.String() != want {
			t.Errorf("%d bytes at a time: %q", size, shown.String())
		}
	}
}

func TestEscapedJSONKeepsItsMeaning(t *testing.T) {
	t.Parallel()

	const typed = "库存\x1b\u009b\u202e\U000e0001\r\n\\\x7f"

	var shown strings.Builder
	if err := json.NewEncoder(&escaper{to: &shown}).Encode(typed); err != nil {
		t.Fatal(err)
	}

	var read string
	if err := json.Unmarshal([]byte(shown.String()), &read); err != nil || read != typed {
		t.Errorf("%q, %v", read, err)
	}
}
