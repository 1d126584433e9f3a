package console

import (
	"fmt"
	"html/template"
	"strconv"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/reservation"
)

// functions are those that templates call.
func functions(s translator) template.FuncMap {
	return template.FuncMap{
		"t":       s.word,
		"state":   func(kind, name string) string { return s.wordOr(kind+"_"+name, name) },
		"stamp":   stamp,
		"when":    stampOf,
		"ago":     duration,
		"num":     number,
		"maybe":   maybe,
		"text":    func(v any) string { return fmt.Sprint(v) },
		"prose":   func(text any) template.HTML { return prose(fmt.Sprint(text)) },
		"rowName": pass.RowName,
		"isID":    func(text string) bool { return reservation.ValidateID(text) == nil },
		"named":   named,
		"jobs": func(rows []jobRow, changes bool, token string) map[string]any {
			return map[string]any{"Jobs": rows, "Changes": changes, "FormToken": token}
		},
	}
}

// prose escapes a text and sets what is in backquotes as code.
func prose(text string) template.HTML {
	var s strings.Builder
	for i, part := range strings.Split(text, "`") {
		if i%2 == 1 {
			fmt.Fprintf(&s, "<code>%s</code>", template.HTMLEscapeString(part))
		} else {
			s.WriteString(template.HTMLEscapeString(part))
		}
	}
	return template.HTML(s.String()) //nolint:gosec // each part is escaped
}

// maybe is a number that may not have been read.
func maybe(n *int64) string {
	if n == nil {
		return "–"
	}
	return number(*n)
}

func stamp(t time.Time) string {
	if t.IsZero() {
		return "–"
	}
	return t.UTC().Format("2006-01-02 15:04:05")
}

func stampOf(t *time.Time) string {
	if t == nil {
		return "–"
	}
	return stamp(*t)
}

// duration rounds to one unit.
func duration(seconds float64) string {
	d := time.Duration(seconds * float64(time.Second))
	switch {
	case d <= 0:
		return "–"
	case d < 10*time.Second:
		return strconv.FormatFloat(d.Seconds(), 'f', 1, 64) + " s"
	case d < 2*time.Minute:
		return strconv.Itoa(int(d.Seconds())) + " s"
	case d < 2*time.Hour:
		return strconv.Itoa(int(d.Minutes())) + " min"
	case d < 48*time.Hour:
		return strconv.Itoa(int(d.Hours())) + " h"
	default:
		return strconv.Itoa(int(d.Hours()/24)) + " d"
	}
}

// number groups the digits of large numbers.
func number(n int64) string {
	text := strconv.FormatInt(n, 10)
	digits := len(text)
	if n < 0 {
		digits--
	}
	for i := len(text) - 3; digits > 3; i, digits = i-3, digits-3 {
		text = text[:i] + "\u202f" + text[i:]
	}
	return text
}
