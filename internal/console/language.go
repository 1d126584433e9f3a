package console

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"unicode"

	"golang.org/x/text/language"

	"github.com/seckill/reconciler/internal/texts"
)

// languages of the pages; the first is the fallback.
var languages = []language.Tag{language.English, language.SimplifiedChinese}

var matcher = language.NewMatcher(languages)

// translator is the words of one language.
type translator struct{ lang texts.Language }

// bestLanguage picks the language for an Accept-Language header.
func bestLanguage(accepted string) texts.Language {
	tag, _ := language.MatchStrings(matcher, accepted)
	if base, _ := tag.Base(); base.String() == "zh" {
		return texts.Chinese
	}
	return texts.English
}

// languageCookie holds the language that an operator chose.
const languageCookie = "reconciler_language"

func chosenLanguage(r *http.Request) string {
	accepted := r.Header.Get("Accept-Language")
	if c, err := r.Cookie(languageCookie); err == nil && (c.Value == "en" || c.Value == "zh-Hans") {
		return c.Value + "," + accepted
	}
	return accepted
}

// word is a sentence of the pages by its id; count chooses its plural. An unknown id fails the page.
func (s translator) word(id string, args ...any) (string, error) {
	if len(args) == 1 { // a count needs no name
		args = []any{"n", args[0]}
	}
	text := texts.Word(id, args...)
	if text.IsZero() {
		return "", fmt.Errorf("console.yaml has no word %q", id)
	}
	return text.In(s.lang), nil
}

// wordOr returns the word, or text if there is no translation.
func (s translator) wordOr(id, text string) string { return cmp.Or(s.must(id), text) }

// must returns a word, with args as [texts.Say] takes them. A test checks that it exists.
func (s translator) must(id string, args ...any) string { return texts.Word(id, args...).In(s.lang) }

func (c *Console) translatorOf(r *http.Request) translator {
	return translator{bestLanguage(chosenLanguage(r))}
}

// state translates a machine's name by the word KIND_NAME. A name from a newer release stays as it is.
func (s translator) state(kind string, name any) string {
	return s.wordOr(fmt.Sprint(kind, "_", name), fmt.Sprint(name))
}

// say picks the language of a text from the catalogue, and prints anything else.
func (s translator) say(text any) string {
	if t, ok := text.(texts.Text); ok {
		return t.In(s.lang)
	}
	return fmt.Sprint(text)
}

// foreign reports whether a text would be an English sentence on a Chinese page.
func (s translator) foreign(text string) bool {
	return s.lang == texts.Chinese && len(strings.Fields(text)) > 2 && !strings.ContainsFunc(text, func(r rune) bool { return unicode.Is(unicode.Han, r) })
}
