package skulist

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/seckill/reconciler/internal/texts"
)

// collector sorts rows into items, skipped lines and problems.
type collector struct {
	delimiter rune
	numbers   numberFormat // of the units
	noUnits   bool         // the user chose [NoUnits]
	list      List
	lineOf    map[string]int // by SKU
	skipped   []string       // line numbers
	blank     []string       // those of the rows with neither a SKU nor units
	problems  []texts.Text

	total, subtotal int64 // the units of all items, and of those since the last total row
}

func (t table) list(choice Choice) (List, error) {
	c := &collector{delimiter: t.delimiter, noUnits: choice.Units == NoUnits, lineOf: map[string]int{}, list: List{Columns: t.columns()}}
	if err := c.collect(t, choice); err != nil {
		return List{Columns: c.list.Columns, SKUColumn: c.list.SKUColumn, UnitsColumn: c.list.UnitsColumn}, err
	}
	l := c.list
	if len(c.skipped) > 0 {
		l.Notes = append(l.Notes, texts.Say("list.skipped", "lines", enumerate(c.skipped)))
	}
	if len(c.blank) > 0 {
		l.Warnings = append(l.Warnings, texts.Say("list.blank", "lines", enumerate(c.blank)))
	}
	if t.header < 0 && startsWithHeading(l.Items) {
		l.Warnings = append(l.Warnings, rowProblem(l.Items[0].Line, l.Items[0].SKU, texts.Say("list.maybe_heading")))
	}
	if name := l.SKUColumn.Name; looksLikeID(name) {
		l.Warnings = append(l.Warnings, rowProblem(t.headerRow().line, name, texts.Say("list.maybe_sku")))
	}
	if times := l.timeColumns(); len(times) > 0 {
		l.Warnings = append(l.Warnings, texts.Say("list.own_times", "columns", times))
	}
	l.Warnings = append(l.Warnings, damagedIDs(l.Items)...)
	return l, nil
}

func (c *collector) collect(t table, choice Choice) error {
	if len(t.rows) == 0 {
		return refuse(texts.Say("list.empty"))
	}
	columns, err := c.readHeader(t, choice)
	if err != nil {
		return err
	}
	body := t.rows[t.header+1:]
	c.numbers = formatOf(t.delimiter, unitCells(columns, body)...)
	for i, r := range body {
		if len(c.problems) >= maxProblems {
			c.problems = append(c.problems, texts.Say("list.unchecked", "line", r.line))
			break
		}
		if t.header >= 0 && slices.Equal(r.cells, t.rows[t.header].cells) { // two exports were joined
			c.skip(r)
			continue
		}
		e, problem := columns.entry(r)
		if problem.IsZero() {
			problem = c.addRow(r, e, i == len(body)-1)
		}
		c.report(r, e, problem)
	}
	switch {
	case len(c.problems) > 0:
		return refuse(c.problems...)
	case len(c.list.Items) == 0:
		return refuse(texts.Say("list.empty"))
	default:
		return nil
	}
}

func unitCells(columns layout, body []row) []string {
	cells := make([]string, len(body))
	for i, r := range body {
		e, _ := columns.entry(r) // the problem is reported with the row
		cells[i] = e.units
	}
	return cells
}

func (c *collector) readHeader(t table, choice Choice) (layout, error) {
	if t.header < 0 && startsWithDatedTitle(t.rows) {
		return nil, refuse(rowProblem(t.rows[0].line, t.rows[0].filled()[0], texts.Say("list.dated_title")))
	}
	if t.header < 0 && choice == (Choice{}) {
		firstTwo := make([]Column, 2)
		copy(firstTwo, c.list.Columns)
		c.list.SKUColumn, c.list.UnitsColumn = firstTwo[0], firstTwo[1]
		return newPlainColumns(t.rows), c.checkFirstRow(t.rows)
	}
	if err := c.list.chooseColumns(choice, t.delimiter); err != nil {
		return nil, err
	}
	columns := namedColumns{t.headerRow(), c.list.SKUColumn.Position - 1, c.list.UnitsColumn.Position - 1}
	for _, r := range t.rows[:max(t.header, 0)] {
		if !columns.isTitle(r) {
			return nil, refuse(rowProblem(r.line, r.cell(columns.sku), texts.Say("list.above_header", "line", columns.header.line)))
		}
		c.skip(r)
	}
	c.list.Notes = columns.ignored()
	return columns, nil
}

var wordAndYear = regexp.MustCompile(`^\pL{3,} 20[23]\d$`)

// startsWithDatedTitle recognizes a first row such as "Autumn 2026", unless another row is typed like it.
func startsWithDatedTitle(rows []row) bool {
	if len(rows) < 2 || !rows[0].typed || !wordAndYear.MatchString(strings.Join(rows[0].cells, " ")) {
		return false
	}
	return !slices.ContainsFunc(rows[1:], func(r row) bool { return r.typed && !strings.ContainsAny(r.cells[0], "0123456789") })
}

// checkFirstRow looks for a title in a list without a header: a first row whose shape differs from all others.
func (c *collector) checkFirstRow(rows []row) error {
	first, others := rows[0], rows[1:]
	cells := first.filled()
	if len(others) == 0 && c.delimiter != '\t' && len(cells) == 2 && numeric(cells[0]) { // "88001,88002" may be two SKUs
		return refuse(rowProblem(first.line, cells[0], texts.Say("list.needs_header")))
	}
	irregular := func(r row) bool { return r.typed || len(r.filled()) < 2 }
	if len(others) == 0 || !irregular(first) || numeric(cells[0]) || slices.ContainsFunc(others, irregular) {
		return nil
	}
	doubt := rowProblem(first.line, cells[0], texts.Say("list.maybe_title"))
	if !slices.ContainsFunc(others, func(r row) bool { return !numeric(r.filled()[0]) && !totalLabels.has(r.filled()[0]) }) {
		return refuse(doubt)
	}
	c.list.Warnings = append(c.list.Warnings, doubt) // among other names, it may well be a SKU
	return nil
}

func (c *collector) skip(r row) { c.skipped = append(c.skipped, strconv.Itoa(r.line)) }

func (c *collector) report(r row, e entry, problem texts.Text) {
	switch {
	case problem.IsZero():
	case e.sku == "":
		c.problems = append(c.problems, lineProblem(r.line, strings.Join(r.filled(), " "), problem))
	default:
		c.problems = append(c.problems, rowProblem(r.line, e.sku, problem))
	}
}

func (c *collector) addRow(r row, e entry, last bool) (problem texts.Text) {
	units, valid := c.numbers.parseUnits(e.units)
	switch {
	case e.units != "" && !valid:
		return texts.Say("list.bad_units", "units", quote(e.units))
	case labelledTotal(r, e):
		return c.addTotal(r, units, valid)
	case strings.Trim(e.sku, "-") != "":
		return c.addItem(Item{r.line, e.sku, units, valid})
	case e == entry{} && (c.list.UnitsColumn.Position > 0 || c.noUnits): // exports have such rows for a product's further images or attributes
		c.blank = append(c.blank, strconv.Itoa(r.line))
		return texts.Text{}
	case last && valid && c.isBareSum(r, units):
		return c.addTotal(r, units, valid)
	default:
		return texts.Say("list.no_sku")
	}
}

// labelledTotal reports whether the label is in place of the SKU, or starts the row, or stands in a row without a SKU.
func labelledTotal(r row, e entry) bool {
	return totalLabels.has(e.sku) || totalLabels.has(r.filled()[0]) || strings.Trim(e.sku, "-") == "" && slices.ContainsFunc(r.cells, totalLabels.has)
}

// isBareSum recognizes a total without a label. Below a single SKU, it could as well be the second row of a merged cell.
func (c *collector) isBareSum(r row, units int64) bool {
	hasText := slices.ContainsFunc(r.filled(), func(cell string) bool { return !numeric(cell) })
	return units == c.total && len(c.list.Items) > 1 && !hasText
}

// addTotal uses a total row as a checksum. A mismatch means missing rows, or a SKU that is named like a label.
func (c *collector) addTotal(r row, units int64, hasUnits bool) (problem texts.Text) {
	if hasUnits && units != c.total && units != c.subtotal && len(c.problems) == 0 {
		return texts.Say("list.wrong_total", "units", units, "sum", c.total)
	}
	c.subtotal = 0
	c.skip(r)
	return texts.Text{}
}

func (c *collector) addItem(item Item) (problem texts.Text) {
	switch {
	case scientific.MatchString(item.SKU):
		return texts.Say("list.scientific")
	case !validSKU(item.SKU) && date.MatchString(item.SKU):
		return texts.Say("list.date")
	case !validSKU(item.SKU):
		return texts.Say("list.bad_sku")
	case !item.HasUnits && skuNames.has(item.SKU):
		return texts.Say("list.second_header")
	case c.lineOf[item.SKU] > 0:
		return texts.Say("list.duplicate", "line", c.lineOf[item.SKU])
	}
	c.lineOf[item.SKU] = item.Line
	c.list.Items = append(c.list.Items, item)
	c.total += item.Units
	c.subtotal += item.Units
	return texts.Text{}
}
