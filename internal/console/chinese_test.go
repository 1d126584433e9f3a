package console_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/html"
)

var (
	latinWord = regexp.MustCompile(`\w[\w-]+`)
	// Chinese engineers write these in Latin letters. Ids have digits.
	untranslated = regexp.MustCompile(`(?i)^(Redis|PostgreSQL|RocketMQ|SKU|SQL|CSV|MiB|UTC|ID|TLS|Topic|Tag|Broker|NameServer|English|alice|.*\d.*)$`)
	threeWords   = regexp.MustCompile(`(?i)\b[a-z]+ [a-z]+ [a-z]+\b`)
	command      = regexp.MustCompile(`^(reconciler|systemctl|journalctl|redis-cli|mqadmin|[A-Z]+) `)
)

// english lists the English of a page. The exceptions are the names above, machine names and commands in <code>,
// and original messages that are folded away as a technical detail.
func english(page string) (found []string) {
	check := func(text string) {
		if slices.ContainsFunc(latinWord.FindAllString(text, -1), func(word string) bool { return !untranslated.MatchString(word) }) {
			found = append(found, strings.TrimSpace(text))
		}
	}
	for n := range elements(page, "html")[0].Descendants() {
		switch {
		case n.Type != html.TextNode:
			check(attribute(n, "placeholder") + " " + attribute(n, "aria-label") + " " + attribute(n, "data-label"))
		case n.Parent.Data == "samp" && attribute(n.Parent.Parent, "class") == "raw":
		case n.Parent.Data == "title" && strings.HasPrefix(attribute(n.Parent.Parent, "class"), "c-mark"): // the timeline's sentences, without their markup
		case n.Parent.Data != "code" && n.Parent.Parent.Data != "code":
			check(n.Data)
		case threeWords.MatchString(n.Data) && !command.MatchString(textOf(n.Parent)):
			found = append(found, n.Data)
		}
	}
	return found
}

func TestEnglishIsNoticed(t *testing.T) {
	t.Parallel()
	for _, page := range []string{`<p>paused`, `<p lang="en">it is gone`, `<code>the hash is gone</code>`, `<input placeholder="Search">`, `<samp>not folded`} {
		if len(english(page)) != 1 {
			t.Errorf("no English found in %s", page)
		}
	}
}
