package tabular

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"

	"github.com/seckill/reconciler/internal/texts"
)

// Sheet collects lines and tables in one language. Values cannot move the terminal's cursor.
type Sheet struct {
	Language     texts.Language
	Width        int  // to which prose is wrapped; 0: any
	FitAllTables bool // also those without prose
	lines        []string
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
// If a table with prose would be too wide, each row becomes a paragraph that names its values.
func (s *Sheet) Table(header table.Row, rows []table.Row) {
	if len(rows) == 0 {
		return
	}
	cells := make([]table.Row, len(rows))
	for i, row := range rows {
		cells[i] = s.translate(row, texts.Verbatim)
	}
	header = s.translate(header, texts.Label)

	rendered := Render(header, cells)
	fits := s.Width == 0 || text.LongestLineLen(rendered) <= s.Width
	hasProse := slices.ContainsFunc(cells, func(row table.Row) bool { return slices.ContainsFunc(row, isProse) })
	if fits || (!hasProse && !s.FitAllTables) {
		s.lines = append(s.lines, rendered)
		return
	}

	for _, row := range cells {
		s.lines = append(s.lines, Wrap(paragraph(header, row), s.Width))
	}
}

// isProse tells a sentence from a number, an id or a label.
func isProse(cell any) bool {
	const longestLabel = 30
	value := fmt.Sprint(cell)

	return text.LongestLineLen(value) > longestLabel && unbroken.FindString(value) != value
}

// paragraph names a row's values. Each sentence gets a line of its own.
func paragraph(header, row table.Row) string {
	var named strings.Builder
	for i, cell := range row {
		if isProse(cell) || (i > 0 && isProse(row[i-1])) {
			fmt.Fprint(&named, "\n  ", header[i], ": ", cell)
		} else {
			fmt.Fprint(&named, "  ", header[i], "=", cell)
		}
	}

	return strings.TrimSpace(named.String())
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
