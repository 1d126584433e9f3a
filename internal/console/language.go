package console

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"unicode"

	"github.com/nicksnyder/go-i18n/v2/i18n"
	"golang.org/x/text/language"

	"github.com/seckill/reconciler/internal/texts"
)

// languages of the pages; the first is the fallback.
var languages = []language.Tag{language.English, language.SimplifiedChinese}

var matcher = language.NewMatcher(languages)

// locales is every sentence of the pages in every language. It is read on first use.
var locales = sync.OnceValue(func() *i18n.Bundle {
	bundle := i18n.NewBundle(language.English)
	bundle.RegisterUnmarshalFunc("json", json.Unmarshal)
	for _, name := range []string{"locales/en.json", "locales/zh-Hans.json"} {
		if _, err := bundle.LoadMessageFileFS(files, name); err != nil {
			panic(fmt.Sprintf("%s: %v", name, err)) // embedded, and parsed by the tests
		}
	}
	return bundle
})

// translator is the words of one language.
type translator struct {
	lang      texts.Language
	localizer *i18n.Localizer
}

func translatorFor(lang texts.Language) translator {
	return translator{lang, i18n.NewLocalizer(locales(), string(lang))}
}

// bestLanguage picks the language for an Accept-Language header.
func bestLanguage(accepted string) texts.Language {
	tag, _ := language.MatchStrings(matcher, accepted)
	if base, _ := tag.Base(); base.String() == "zh" {
		return texts.Chinese
	}
	return texts.English
}

// languageCookie holds the language that a person chose.
const languageCookie = "reconciler_language"

func chosenLanguage(r *http.Request) string {
	accepted := r.Header.Get("Accept-Language")
	if c, err := r.Cookie(languageCookie); err == nil && (c.Value == "en" || c.Value == "zh-Hans") {
		return c.Value + "," + accepted
	}
	return accepted
}

// word is a sentence by its name; count chooses its plural.
func (s translator) word(id string, count ...int) (string, error) {
	c := &i18n.LocalizeConfig{MessageID: id}
	if len(count) > 0 {
		c.PluralCount = count[0]
		c.TemplateData = map[string]int{"Count": count[0]}
	}
	return s.localizer.Localize(c)
}

// wordOr returns the word, or text if there is no translation.
func (s translator) wordOr(id, text string) string {
	word, err := s.word(id)
	if err != nil {
		return text
	}
	return word
}

// must returns a word of the locales. A test checks that it exists.
func (s translator) must(id string) string { return s.wordOr(id, id) }

func (c *Console) translatorOf(r *http.Request) translator {
	return translatorFor(bestLanguage(chosenLanguage(r)))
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
