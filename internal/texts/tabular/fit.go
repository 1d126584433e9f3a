package tabular

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
	"github.com/mattn/go-runewidth"
)

const (
	gap = 2 // between two columns
	// minProse is the width below which a column is not wrapped. Labels and times are shorter, so they stay on one line.
	minProse = 24
)

// Fit is [Render] for a terminal of some width, or for a pipe if that is 0. A table that is too wide gets its widest
// texts wrapped. If that is not enough, its last columns continue in another table below. Nothing is left out, and no
// word, id or command is broken.
func Fit(header table.Row, rows []table.Row, width int) string {
	if width <= 0 {
		return Render(header, rows)
	}

	columns := columnsOf(header, rows, width)

	var parts []string
	for _, part := range split(columns, width) {
		parts = append(parts, draw(part, width))
	}

	return strings.Join(parts, "\n\n")
}

// column is the printable cells of one column.
type column struct {
	head    string
	cells   []string
	numeric bool

	natural  int // the width at which nothing is wrapped
	minWidth int
}

func columnsOf(header table.Row, rows []table.Row, width int) []column {
	count := len(header)
	for _, row := range rows {
		count = max(count, len(row))
	}

	columns := make([]column, count)
	for i := range columns {
		c := &columns[i]
		c.head = cellOf(header, i)
		c.numeric = true

		for _, row := range rows {
			c.cells = append(c.cells, cellOf(row, i))
			c.numeric = c.numeric && (i >= len(row) || isNumber(row[i]))
		}

		c.measure(width)
	}

	return columns
}

func cellOf(row table.Row, i int) string {
	if i >= len(row) {
		return ""
	}

	return Printable(fmt.Sprint(row[i]))
}

func isNumber(cell any) bool {
	value := reflect.ValueOf(cell)

	return value.CanInt() || value.CanUint() || value.CanFloat()
}

// measure ignores the words that take over half of the terminal. Those stick out of their column: see [drawLine].
func (c *column) measure(width int) {
	longestWord := 0
	for _, cell := range append([]string{c.head}, c.cells...) {
		c.natural = max(c.natural, runewidth.StringWidth(cell))

		for _, word := range wordsOfCell(cell) {
			if size := runewidth.StringWidth(strings.TrimRight(word, " ")); size <= width/2 {
				longestWord = max(longestWord, size)
			}
		}
	}

	readable := min(c.natural, minProse)
	c.minWidth = max(readable, longestWord)
}

// wordsOfCell keeps a cell whole if it is a command.
func wordsOfCell(cell string) []string {
	if strings.HasPrefix(cell, "reconciler ") {
		return []string{cell}
	}

	return unbroken.FindAllString(cell, -1)
}

func (c *column) varies() bool {
	return slices.ContainsFunc(c.cells, func(cell string) bool { return cell != c.cells[0] })
}

// fitting counts the first columns that fit side by side, and is at least 1.
func fitting(columns []column, width int) int {
	used := -gap
	for i, c := range columns {
		used += gap + c.minWidth
		if used > width {
			return max(i, 1)
		}
	}

	return len(columns)
}

// split divides the columns among tables that fit. Each table has the key column, by which a reader finds a row again.
func split(columns []column, width int) (parts [][]column) {
	count := fitting(columns, width)
	if count == len(columns) {
		return [][]column{columns}
	}

	var key []column
	if len(columns[0].cells) > 1 {
		key = naturalKey(columns[:count], width)
		if key == nil {
			key = []column{rowNumbers(columns[0])}
			columns = slices.Concat(key, columns)
			count = fitting(columns, width)
		}
	}

	parts = append(parts, columns[:count])
	for rest := columns[count:]; len(rest) > 0; rest = rest[count:] {
		count = max(fitting(slices.Concat(key, rest), width)-len(key), 1)
		parts = append(parts, continuation(key, rest[:count]))
	}

	return parts
}

// naturalKey returns the first column that varies, if it is narrow and tells all rows apart.
func naturalKey(columns []column, width int) []column {
	i := slices.IndexFunc(columns, func(c column) bool { return c.varies() })
	if i < 0 || columns[i].natural > width/3 {
		return nil
	}

	distinct := slices.Compact(slices.Sorted(slices.Values(columns[i].cells)))
	if len(distinct) < len(columns[i].cells) {
		return nil
	}

	return columns[i : i+1]
}

func rowNumbers(beside column) column {
	numbers := column{numeric: true}
	if beside.head != "" {
		numbers.head = "#"
	}

	for i := range beside.cells {
		numbers.cells = append(numbers.cells, strconv.Itoa(i+1))
	}

	numbers.natural = len(numbers.cells[len(numbers.cells)-1])
	numbers.minWidth = numbers.natural

	return numbers
}

// continuation is a further table. If its rows are all the same, it has one, whose key is "*".
func continuation(key, columns []column) []column {
	part := slices.Concat(key, columns)
	if len(key) == 0 || slices.ContainsFunc(columns, func(c column) bool { return c.varies() }) {
		return part
	}

	for i := range part {
		part[i].cells = part[i].cells[:1]
	}
	part[0].cells = []string{"*"}

	return part
}

// widthsOf shares the spare room out, always to the narrowest column that would still be wrapped.
func widthsOf(columns []column, width int) []int {
	widths := make([]int, len(columns))
	spare := width + gap
	for i, c := range columns {
		widths[i] = c.minWidth
		spare -= gap + c.minWidth
	}

	for ; spare > 0; spare-- {
		narrowest := -1
		for i, c := range columns {
			if widths[i] < c.natural && (narrowest < 0 || widths[i] < widths[narrowest]) {
				narrowest = i
			}
		}
		if narrowest < 0 {
			break
		}

		widths[narrowest]++
	}

	return widths
}

func draw(columns []column, width int) string {
	widths := widthsOf(columns, width)

	var lines []string
	if slices.ContainsFunc(columns, func(c column) bool { return c.head != "" }) {
		lines = drawRow(columns, widths, width, func(c column) string { return c.head })
	}
	for row := range columns[0].cells {
		lines = append(lines, drawRow(columns, widths, width, func(c column) string { return c.cells[row] })...)
	}

	return strings.Join(lines, "\n")
}

func drawRow(columns []column, widths []int, width int, cellIn func(column) string) (lines []string) {
	wrapped := make([][]string, len(columns))
	height := 0

	for i, c := range columns {
		cell := cellIn(c)
		if c.numeric {
			cell = text.AlignRight.Apply(cell, widths[i])
		}

		indent := ""
		if i == 0 { // or a further line would look like the next row
			indent = "  "
		}

		wrapped[i] = fill(wordsOfCell(cell), widths[i], indent)
		height = max(height, len(wrapped[i]))
	}

	for n := range height {
		pieces := make([]string, len(columns))
		for i, cell := range wrapped {
			if n < len(cell) {
				pieces[i] = cell[n]
			}
		}

		lines = append(lines, drawLine(pieces, widths, width)...)
	}

	return lines
}

// drawLine puts each piece in its column. One that sticks out pushes the rest to the next line, as in the output of df.
// If it would also pass the terminal's edge, it moves to the left on a line of its own.
func drawLine(pieces []string, widths []int, width int) (lines []string) {
	line := ""
	offset := 0

	for i, piece := range pieces {
		lastStart := max(width-runewidth.StringWidth(piece), 0)
		start := min(offset, lastStart)
		offset += widths[i] + gap
		if piece == "" {
			continue
		}

		if line != "" && runewidth.StringWidth(line)+gap > start {
			lines = append(lines, line)
			line = ""
		}
		line = runewidth.FillRight(line, start) + piece
	}

	return append(lines, line)
}
