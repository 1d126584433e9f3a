// Package texts is the catalogue of what operators read, in English and Chinese.
//
// The YAML files in catalogue/ are the only place for advice. The console, the commands, the webhook and the
// runbooks all take it from here. In every text, code stands between backticks.
package texts

//go:generate go run ./runbooks ../..

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/seckill/reconciler/reservation"
)

// Language is a value of the setting `language`.
type Language string

// The languages. Any other value counts as English.
const (
	English Language = "en"
	Chinese Language = "zh-Hans"
)

// Text is a text in both languages. Logs, errors and JSON get the English one.
type Text struct {
	EN string `yaml:"en"`
	ZH string `yaml:"zh"`
}

// Verbatim is a text that is not translated, such as an id or a server's error.
func Verbatim(s string) Text { return Text{s, s} }

// In returns the text in one language.
func (t Text) In(lang Language) string {
	if lang == Chinese {
		return t.ZH
	}
	return t.EN
}

// IsZero reports whether the text is empty.
func (t Text) IsZero() bool { return t == Text{} }

func (t Text) String() string { return t.EN }

// MarshalText returns the English text.
func (t Text) MarshalText() ([]byte, error) { return []byte(t.EN), nil }

// UnmarshalText takes the text verbatim.
func (t *Text) UnmarshalText(text []byte) error {
	*t = Verbatim(string(text))
	return nil
}

// fill replaces each {name}. args are pairs of a name and a value. Braces within a value stay as they are.
func (t Text) fill(args ...any) Text {
	return Text{
		EN: fillIn(t.EN, args, func(value Text) string { return value.EN }),
		ZH: fillIn(t.ZH, args, func(value Text) string { return value.ZH }),
	}
}

// fillIn makes one pass, so braces in a value stay as they are. A [strings.Replacer] costs too much for thousands of tasks.
func fillIn(template string, args []any, inLanguage func(Text) string) string {
	var filled strings.Builder

	for {
		before, rest, found := strings.Cut(template, "{")
		if !found {
			return filled.String() + template
		}

		filled.WriteString(before)

		name, after, closed := strings.Cut(rest, "}")
		if value, given := valueOf(name, args); closed && given {
			filled.WriteString(inLanguage(value))
			template = after
		} else {
			filled.WriteByte('{')
			template = rest
		}
	}
}

// valueOf looks a name up in pairs of names and values.
func valueOf(name string, args []any) (_ Text, given bool) {
	for i := 0; i+1 < len(args); i += 2 {
		if args[i] != name {
			continue
		}

		if value, translated := args[i+1].(Text); translated {
			return value, true
		}

		return Verbatim(fmt.Sprint(args[i+1])), true
	}

	return Text{}, false
}

// Sentences joins whole sentences and skips empty ones.
func Sentences(parts ...Text) Text { return join(Text{" ", ""}, parts) }

// Clauses joins the parts with semicolons and skips empty ones.
func Clauses(parts ...Text) Text { return join(Text{"; ", "；"}, parts) }

// List joins the parts with commas.
func List(parts ...Text) Text { return join(Text{", ", "、"}, parts) }

// SomeOf lists the first twenty names.
func SomeOf(names []string) string {
	const maxNamed = 20
	if len(names) > maxNamed {
		names = append(names[:maxNamed:maxNamed], "…")
	}

	return strings.Join(names, ", ")
}

// InEnglish returns the texts as logs, errors and JSON have them.
func InEnglish(all []Text) (english []string) {
	for _, t := range all {
		english = append(english, t.EN)
	}
	return english
}

func join(separator Text, parts []Text) Text {
	var en, zh []string
	for _, part := range parts {
		if !part.IsZero() {
			en, zh = append(en, part.EN), append(zh, part.ZH)
		}
	}
	return Text{strings.Join(en, separator.EN), strings.Join(zh, separator.ZH)}
}

// Mismatches shows both values of each field in which an order differs from its reservation.
func Mismatches(m reservation.Member, record reservation.Record) Text {
	var parts []Text
	for _, d := range record.Mismatches(m.Scope, m.Reservation.UserID) {
		if d.Found == "" {
			parts = append(parts, Say("mismatch.user", "row", Label(d.Row)))
		} else {
			parts = append(parts, Say("mismatch.value", "row", Label(d.Row), "field", d.Field, "reserved", d.Reserved, "found", d.Found))
		}
	}
	return Clauses(parts...)
}

// soldCounter is stored as the sample of a task, so its wording must stay.
const soldCounter = "sold %d, active orders %d, difference %s"

// SoldCounter compares the shop's counter with its active orders. [Sample] translates the result.
func SoldCounter(sold, active int64) string {
	return fmt.Sprintf(soldCounter, sold, active, fmt.Sprintf("%+d", sold-active))
}

// freeStock is stored likewise.
const freeStock = "your table has %d free, and Redis offers %d"

// FreeStock compares the shop's free units with those on sale. [Sample] translates the result.
func FreeStock(free, offered int64) string { return fmt.Sprintf(freeStock, free, offered) }

// Sample translates a task's sample if it holds numbers. Any other, such as an id, stays as it is.
func Sample(stored string) Text {
	var free, offered int64
	if _, err := fmt.Sscanf(stored, freeStock, &free, &offered); err == nil {
		return Say("returns.free", "free", free, "offered", offered)
	}

	var sold, active int64
	var difference string
	if _, err := fmt.Sscanf(stored, soldCounter, &sold, &active, &difference); err != nil {
		return Verbatim(stored)
	}
	return Say("returns.counter", "sold", sold, "active", active, "difference", difference)
}

// IsMeasurement reports whether a task's sample holds numbers, which the next report outdates.
func IsMeasurement(stored string) bool { return Sample(stored) != Verbatim(stored) }

// Finding describes a finding. Its stored message is English, so the Chinese lists the values of both sides.
func Finding(message string, redis, postgres map[string]any) Text {
	return Text{message, cmp.Or(Clauses(values("Redis", redis), values("PostgreSQL", postgres)).ZH, message)}
}

func values(source string, evidence map[string]any) Text {
	if len(evidence) == 0 {
		return Text{}
	}
	var parts []Text
	for _, name := range slices.Sorted(maps.Keys(evidence)) {
		value := Verbatim(fmt.Sprint(evidence[name]))
		switch evidence[name] {
		case nil:
			value = Verbatim("-")
		case true:
			value = Label("yes")
		case false:
			value = Label("no")
		}
		parts = append(parts, join(Verbatim(" "), []Text{cmp.Or(Field(name), Verbatim(name)), value}))
	}
	return Say("labelled", "label", source, "text", join(Text{", ", "，"}, parts))
}

// MaxTyped is the most characters of a free text that an operator types, such as a reason. The audit trail keeps it permanently.
const MaxTyped = 10_000

// ErrTooLong refuses a free text of more than [MaxTyped] characters.
var ErrTooLong = fmt.Errorf("the limit is %d characters: shorten it, or name the ticket that has the details", MaxTyped)

// CheckTyped returns [ErrTooLong] with the name of the field, or nil.
func CheckTyped(name, text string) error {
	if n := utf8.RuneCountInString(text); n > MaxTyped {
		return fmt.Errorf("%s has %d characters, and %w", name, n, ErrTooLong)
	}
	return nil
}
