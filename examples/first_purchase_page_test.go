package examples

import (
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// A snippet is a code block of the guide. File is the name under which the reader saves it, if any.
type snippet struct{ File, Language, Text string }

var fencedBlock = regexp.MustCompile("(?ms)(?:(?:Save this as|保存为) `([\\w.]+)`[:：]\n\n)?^```(\\w+)\n(.*?)^```$")

func snippetsOf(t *testing.T, page string) (snippets []snippet) {
	t.Helper()

	text, err := os.ReadFile("../docs/adopt/" + page)
	if err != nil {
		t.Fatal(err)
	}

	for _, block := range fencedBlock.FindAllStringSubmatch(string(text), -1) {
		snippets = append(snippets, snippet{File: block[1], Language: block[2], Text: block[3]})
	}

	return snippets
}

func TestTheGuideHasTheSameCodeInBothLanguages(t *testing.T) {
	if diff := cmp.Diff(snippetsOf(t, "first-purchase.md"), snippetsOf(t, "first-purchase.zh-CN.md")); diff != "" {
		t.Errorf("-English +Chinese:\n%s", diff)
	}
}

func TestTheGuideShowsThePythonThatIsLinted(t *testing.T) {
	guide := snippetsOf(t, "first-purchase.md")

	for _, file := range []string{"consumer.py", "requirements.txt"} {
		text, err := os.ReadFile("python/" + file)
		if err != nil {
			t.Fatal(err)
		}

		if !slices.ContainsFunc(guide, func(s snippet) bool { return s.File == file && s.Text == string(text) }) {
			t.Errorf("the guide's %s differs from the one in examples/python", file)
		}
	}
}
