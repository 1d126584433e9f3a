// Package markup escapes values for Markdown and spreadsheets, and builds self-contained HTML pages.
package markup

import (
	"regexp"
	"strings"

	"github.com/seckill/reconciler/internal/texts/tabular"
)

// Span is a part of one of our texts; Code was within backquotes.
type Span struct {
	Text string
	Code bool
}

// Spans splits one of our texts at its backquotes.
func Spans(text string) []Span {
	var all []Span
	for i, part := range strings.Split(text, "`") {
		if part != "" {
			all = append(all, Span{part, i%2 == 1})
		}
	}
	return all
}

// special escapes a value, so that it makes no markup, link, mention or table cell.
var special = strings.NewReplacer(
	`\`, `\\`, "|", `\|`, "`", "\\`", "*", `\*`, "_", `\_`, "[", `\[`, "]", `\]`, "~", `\~`, "#", `\#`, "!", `\!`,
	"&", "&amp;", "<", "&lt;", ">", "&gt;", "@", "&#64;", "://", "&#58;//", "www.", "www&#46;",
)

// Plain is a value as Markdown.
func Plain(text string) string { return special.Replace(tabular.Printable(text)) }

// Code is a value in a code span of Markdown, whose fence is longer than any within it.
// There a pipe alone has to be escaped.
func Code(text string) string {
	text = strings.ReplaceAll(tabular.Printable(text), "|", `\|`)
	if text == "" {
		return ""
	}
	fence := "`"
	for strings.Contains(text, fence) {
		fence += "`"
	}
	if fence != "`" {
		text = " " + text + " "
	}
	return fence + text + fence
}

// Prose is one of our texts as Markdown.
func Prose(text string) string {
	var b strings.Builder
	for _, s := range Spans(text) {
		if s.Code {
			b.WriteString(Code(s.Text))
		} else {
			b.WriteString(Plain(s.Text))
		}
	}
	return b.String()
}

// Table is a table of Markdown, with an empty line after it. Its cells are Markdown already.
func Table(header []string, rows [][]string) string {
	var b strings.Builder
	b.WriteString("| " + strings.Join(header, " | ") + " |\n|" + strings.Repeat(" --- |", len(header)) + "\n")
	for _, row := range rows {
		b.WriteString("| " + strings.Join(row, " | ") + " |\n")
	}
	return b.String() + "\n"
}

// NoFormula puts a quote before a cell that a spreadsheet would run as a formula.
func NoFormula(cell string) string {
	if cell != "" && strings.ContainsRune("=+-@\t\r\n\uFF1D\uFF0B\uFF0D\uFF20", []rune(cell)[0]) {
		return "'" + cell
	}
	return cell
}

var (
	// Excel shows a longer number with an exponent, and keeps only 15 digits of it.
	shortNumber = regexp.MustCompile(`^[1-9][0-9]{0,10}$`)
	// A number in any spelling, a time, a date such as SEP-2, or a truth value.
	converted = regexp.MustCompile(`^(?i:[0-9.,:/%()$ e+-]|jan|feb|mar|apr|may|jun|jul|aug|sept?|oct|nov|dec|true|false)+$`)
)

// TextCell is a cell of CSV that Excel shows as it is. A tab after it keeps Excel from taking it for a number or a date.
func TextCell(cell string) string {
	if cell = NoFormula(cell); converted.MatchString(cell) && !shortNumber.MatchString(cell) {
		return cell + "\t"
	}
	return cell
}
