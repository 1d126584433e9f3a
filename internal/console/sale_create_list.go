package console

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/sales/skulist"
	"github.com/seckill/reconciler/internal/texts"
)

// mostCarried is the size of a list that fits into a request together with the form's other fields.
const mostCarried = skulist.MaxBytes - 16<<10

// readSKUs reads the list. SKUs without units get those of the field "total".
func readSKUs(f *form) skulist.List {
	var list skulist.List
	if items, isArray := f.r.Context().Value(skuArrayKey{}).([]skulist.Item); isArray {
		list.Items = items
		f.check("sku", nil, checkLength(list))
	} else {
		list = readSheet(f)
	}

	var fallback *int64
	if f.text("total") != "" && slices.ContainsFunc(list.Items, func(item skulist.Item) bool { return !item.HasUnits }) {
		fallback = new(f.number("total", ""))
	}
	f.check("total", nil, list.FillUnits(fallback))

	return list
}

func checkLength(list skulist.List) error {
	if len(list.Items) > mostSKUsAtOnce {
		return fmt.Errorf("name 1 to %d SKUs at a time; the command line takes more", mostSKUsAtOnce)
	}

	return nil
}

// readSheet reads the uploaded file, or else the pasted text.
func readSheet(f *form) skulist.List {
	field := "sku"
	var in io.Reader = strings.NewReader(f.r.FormValue(field)) // untrimmed: an outer tab is an empty cell
	if upload, _, err := f.r.FormFile("file"); err == nil {
		defer func() { _ = upload.Close() }() // it was only read
		field, in = "file", upload
	}

	var encoding skulist.Encoding
	f.check("encoding", nil, encoding.Set(cmp.Or(f.text("encoding"), string(skulist.UTF8))))

	list, err := skulist.Read(in, encoding, skulist.Choice{SKU: f.text("sku_column"), Units: f.text("units_column")})
	err = cmp.Or(checkLength(list), err)
	if field == "file" {
		carryUpload(f, list)
	}

	refused, ok := errors.AsType[*skulist.Error](err)
	switch {
	case ok && refused.NeedsChoice:
		field = "sku_column, units_column"
	case ok && refused.NeedsEncoding:
		field = "encoding"
	}
	f.check(field, nil, err)

	return list
}

// carryUpload puts a file into the page's forms as text, since a page cannot send it again. Of a file near the size
// limit, only the two columns fit.
func carryUpload(f *form, list skulist.List) {
	switch text := list.Source; {
	case len(text)+strings.Count(text, "\n") <= mostCarried: // browsers send CRLF
		f.r.Form.Set("sku", text)
	case len(list.Items) > 0:
		f.r.Form.Set("sku", list.Text())
		f.r.Form.Del("sku_column")
		f.r.Form.Del("units_column")
	default:
		f.r.Form.Del("sku")
	}
}

// ListWarnings are the reasons to check the SKU list.
func (d *creation) ListWarnings() []texts.Text {
	return slices.DeleteFunc(slices.Concat([]texts.Text{d.List.Doubt}, d.List.Warnings, d.Result.Cautions), texts.Text.IsZero)
}

// columnPicker is a drop-down list of columns. Its name selects the word label_NAME.
type columnPicker struct {
	Name     string
	Detected string // the column that is used without a choice, if known
	Wrong    bool
	Options  []columnOption
}

type columnOption struct {
	Value, Label string
	Selected     bool
}

// ColumnPickers returns the two drop-down lists, if there is anything to choose.
func (d *creation) ColumnPickers() []columnPicker {
	if len(d.List.Columns) < 2 || d.Done() {
		return nil
	}
	return []columnPicker{d.columnPicker("sku_column", d.List.SKUColumn), d.columnPicker("units_column", d.List.UnitsColumn)}
}

func (d *creation) columnPicker(name string, used skulist.Column) columnPicker {
	chosen := d.Typed(name)
	p := columnPicker{Name: name}
	p.Wrong = d.Problem != nil && strings.Contains(d.Problem.Field, name) && used.Position == 0 && chosen != skulist.NoUnits
	if chosen == "" && used.Position > 0 {
		p.Detected = columnLabel(used)
	}
	for _, c := range d.List.Columns {
		p.Options = append(p.Options, columnOption{c.Selector, columnLabel(c), chosen != "" && c.Position == used.Position})
	}
	return p
}

func columnLabel(c skulist.Column) string {
	var values []string
	for _, value := range c.FirstValues() {
		values = append(values, fmt.Sprintf("%.20s", value))
	}
	return fmt.Sprintf("%d. %.40s (%s)", c.Position, c.Name, cmp.Or(strings.Join(values, " | "), dash))
}

// ListRows is the height of the field for the list: all its lines and a new one, as far as they fit on a screen.
func (d *creation) ListRows() int {
	const (
		minRows = 3
		maxRows = 25
	)

	rows := max(strings.Count(strings.TrimSpace(d.Typed("sku")), "\n")+2, minRows)

	return min(rows, maxRows)
}

// Upload selects the word upload_NAME, which says what has become of the file of a refused form. A page cannot keep
// the file chosen. It is empty without such a file.
func (d *creation) Upload() string {
	switch {
	case d.Problem == nil, d.r.MultipartForm == nil, len(d.r.MultipartForm.File["file"]) == 0:
		return ""
	case d.Typed("sku") == "":
		return "dropped"
	default:
		return "copied"
	}
}
