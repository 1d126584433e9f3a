package notify

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/texts/tabular"
)

// keyword begins every chat message. Robots that are secured by a keyword take only messages that have it.
const keyword = "[seckill] "

// text is the call as a chat message of at most limit bytes. The longest lines give way, and the link stays whole.
func (c call) text(limit int) string {
	lines := c.lines()
	last := c.link()
	if last == "" {
		lines = append(lines, texts.Say("call.sender", "instance", c.host).In(c.language))
	}
	for i, line := range lines {
		lines[i] = cut(plain(line), limit)
	}
	joined := func() string { return strings.TrimSpace(keyword + strings.Join(lines, "\n") + "\n" + last) }
	for width := limit; len(joined()) > limit && width > len(ellipsis); width = width * 9 / 10 {
		for i, line := range lines {
			lines[i] = cut(line, width)
		}
	}
	return cut(joined(), limit)
}

const ellipsis = "…"

// cut shortens a text to at most limit bytes, between two characters.
func cut(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	end := max(limit-len(ellipsis), 0)
	for end > 0 && !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end] + ellipsis
}

// markup replaces what one of the services reads as a mention, a tag, a link or emphasis with signs that look alike.
var markup = strings.NewReplacer("<", "‹", ">", "›", "@", "＠", "&", "＆", "*", "∗", "~", "∼", "](", "] (", "://", "[:]//")

var (
	dotted   = regexp.MustCompile(`[\pL\pN_-]+(\.[\pL\pN_-]+)+`)
	topLevel = regexp.MustCompile(`^\pL\pL`)
)

// plain keeps a shop's ids, names and reasons from becoming anything but text. Chat programs make a link of whatever
// looks like a host, so its dots are put in brackets. Our own words, such as the names of settings, stay as they are.
func plain(line string) string {
	return dotted.ReplaceAllStringFunc(markup.Replace(tabular.Printable(line)), func(word string) string {
		labels := strings.Split(word, ".")
		_, err := netip.ParseAddr(word)
		if (err == nil || slices.ContainsFunc(labels[1:], topLevel.MatchString)) && !texts.Uses(word) {
			return strings.Join(labels, "[.]")
		}
		return word
	})
}
