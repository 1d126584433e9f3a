package tabular

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/jedib0t/go-pretty/v6/table"

	"github.com/seckill/reconciler/internal/texts"
)

// Sheet collects lines and tables in one language. Values cannot move the terminal's cursor.
type Sheet struct {
	Language texts.Language
	Width    int // to which lines and tables are fitted; 0: any
	lines    []string
}

// String returns the sheet without a line end after it.
func (s *Sheet) String() string { return strings.TrimRight(strings.Join(s.lines, "\n"), "\n") }

// Line adds a line, unless the text is empty.
func (s *Sheet) Line(line texts.Text) {
	if !line.IsZero() {
		s.lines = append(s.lines, Wrap(Printable(line.In(s.Language)), s.Width))
	}
}

// Gap ends a paragraph, if one has begun.
func (s *Sheet) Gap() {
	if n := len(s.lines); n > 0 && s.lines[n-1] != "" {
		s.lines = append(s.lines, "")
	}
}

// Table adds a table, unless it has no rows. It translates the header and the cells of type [texts.Text].
func (s *Sheet) Table(header table.Row, rows []table.Row) {
	if len(rows) == 0 {
		return
	}
	cells := make([]table.Row, len(rows))
	for i, row := range rows {
		cells[i] = s.translate(row, texts.Verbatim)
	}

	s.lines = append(s.lines, Fit(s.translate(header, texts.Label), cells, s.Width))
}

func (s *Sheet) translate(row table.Row, ofString func(string) texts.Text) (cells table.Row) {
	for _, cell := range row {
		if plain, ok := cell.(string); ok {
			cell = ofString(plain)
		}
		if text, ok := cell.(texts.Text); ok {
			cell = Printable(text.In(s.Language))
		}
		cells = append(cells, cell)
	}
	return cells
}

// Entry adds what a kind means, what to do, and whether it can wait.
func (s *Sheet) Entry(e texts.Entry) {
	s.Gap()
	s.Line(texts.Named(e.Title, e.Name))
	s.Line(e.Means)
	for i, step := range e.Steps {
		s.Line(texts.Verbatim(fmt.Sprintf("  %d. %s", i+1, step.In(s.Language))))
	}
	s.Line(texts.Sentences(texts.Say("entry.wait"), e.Wait))
	s.Gap()
}

// Printable keeps a value from moving the terminal's cursor or ending its row.
func Printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsGraphic(r) {
			return r
		}
		return '\uFFFD'
	}, text)
}

// PrintableLines is [Printable] for a text whose line ends and tabs are meant.
func PrintableLines(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsGraphic(r) || r == '\n' || r == '\t' {
			return r
		}
		return '\uFFFD'
	}, text)
}
