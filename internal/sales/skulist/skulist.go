// Package skulist reads SKUs and their units from a CSV file or from cells pasted from a spreadsheet.
//
// A wrong guess would put wrong stock on sale, so one bad or ambiguous row fails the whole list.
package skulist

import (
	"fmt"
	"io"
	"strings"

	"github.com/seckill/reconciler/internal/texts"
)

// MaxBytes is the size limit of a list.
const MaxBytes = 1 << 20

const maxProblems = 10

// Item is one SKU of a list.
type Item struct {
	Line     int // 0 unless the list is a text of several lines
	SKU      string
	Units    int64
	HasUnits bool // false if the row leaves its units to a default
}

// List is the SKUs in their original order.
type List struct {
	Items    []Item
	Notes    []texts.Text // what was skipped or filled in
	Warnings []texts.Text // rows that are probably wrong
	Doubt    texts.Text   // set if another column may hold the units

	Source                 string   // the input as UTF-8
	Columns                []Column // empty for a single id
	SKUColumn, UnitsColumn Column
}

// Units adds up the items.
func (l *List) Units() (total int64) {
	for _, item := range l.Items {
		total += item.Units
	}
	return total
}

// Summary names the columns used and the total. It is zero for a single id.
func (l *List) Summary() texts.Text {
	switch {
	case len(l.Columns) == 0:
		return texts.Text{}
	case l.UnitsColumn.Position == 0:
		return texts.Say("list.summary_default", "n", len(l.Items), "skus", l.SKUColumn, "total", l.Units())
	default:
		return texts.Say("list.summary", "n", len(l.Items), "skus", l.SKUColumn, "total", l.Units(), "units", l.UnitsColumn)
	}
}

// Error lists the first problems of a list.
type Error struct {
	Problems      []texts.Text
	NeedsChoice   bool // a [Choice] solves them
	NeedsEncoding bool // [GBK] may solve them
}

func (e *Error) Error() string {
	lines := make([]string, len(e.Problems))
	for i, p := range e.Problems {
		lines[i] = p.EN
	}
	return strings.Join(lines, "\n")
}

func refuse(problems ...texts.Text) error { return &Error{Problems: problems} }

// Problem says what is wrong with the item, and where the item is.
func (i Item) Problem(why texts.Text) texts.Text { return rowProblem(i.Line, i.SKU, why) }

func rowProblem(line int, sku string, why texts.Text) texts.Text {
	if line == 0 {
		return texts.Say("of_sku", "sku", quote(sku), "text", why)
	}

	return texts.Say("list.row", "line", line, "sku", quote(sku), "why", why)
}

// lineProblem is [rowProblem] for a line whose SKU is unknown.
func lineProblem(line int, text string, why texts.Text) texts.Text {
	if line == 0 {
		return texts.Say("labelled", "label", quote(text), "text", why)
	}

	return texts.Say("list.row_without_sku", "line", line, "text", quote(text), "why", why)
}

// quote shortens a cell and escapes its control characters.
func quote(cell string) string { return fmt.Sprintf("%.60q", cell) }

// Read parses a list of at least one SKU. Invalid content gives an [*Error], and a list with only its source and the columns to choose from.
func Read(r io.Reader, encoding Encoding, choice Choice) (List, error) {
	text, err := decode(r, encoding)
	if err != nil {
		return List{}, err
	}
	// A single id is literal, so that API clients can create a SKU named "sku" or "total".
	if id := strings.Trim(text, " "); validSKU(id) {
		return List{Items: []Item{{SKU: id}}, Source: text}, nil
	}
	t, err := parseTable(text, choice)
	if err != nil {
		return List{}, err
	}
	list, err := t.list(choice)
	list.Source = text
	return list, err
}

// FillUnits gives the default to the SKUs without units. If there is such a SKU and the default is nil, it fails.
func (l *List) FillUnits(fallback *int64) error {
	var filled []Item
	for i, item := range l.Items {
		if item.HasUnits {
			continue
		}
		if fallback == nil {
			return refuse(item.Problem(texts.Say("list.no_units")))
		}
		l.Items[i].Units = *fallback
		filled = append(filled, item)
	}
	if len(filled) > 0 && len(filled) < len(l.Items) { // a cell may have been forgotten
		l.Notes = append(l.Notes, defaultUsed(filled, *fallback))
	}
	return nil
}

func defaultUsed(filled []Item, units int64) texts.Text {
	first := filled[0]
	if first.Line == 0 {
		return texts.Say("list.default_used_unnumbered", "n", len(filled), "units", units, "sku", first.SKU)
	}

	return texts.Say("list.default_used", "n", len(filled), "units", units, "sku", first.SKU, "line", first.Line)
}

// Text formats the list so that [Read] returns the same SKUs and units.
func (l *List) Text() string {
	if len(l.Items) == 1 && !l.Items[0].HasUnits {
		return l.Items[0].SKU
	}
	var text strings.Builder
	text.WriteString("SKU\tunits\n")
	for _, item := range l.Items {
		if item.HasUnits {
			fmt.Fprintf(&text, "%s\t%d\n", item.SKU, item.Units)
		} else {
			fmt.Fprintln(&text, item.SKU)
		}
	}
	return text.String()
}
