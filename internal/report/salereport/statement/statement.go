// Package statement renders a sale report and its list of released buyers.
// The terminal, Markdown and HTML formats share their sections, so they cannot disagree.
package statement

import (
	"bytes"
	"cmp"
	_ "embed" // the template and the style
	"encoding/csv"
	"encoding/json"
	"fmt"
	"html/template"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"

	"github.com/seckill/reconciler/internal/report/salereport"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/texts/markup"
	"github.com/seckill/reconciler/internal/texts/tabular"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reconcile/render"
)

// Statement is a document in one language.
type Statement struct {
	Language texts.Language
	Title    string
	Mood     string   // good, warn or bad
	Lead     []string // what the reader must know first
	Sections []Section
	Footer   string

	zone *time.Location
	data any
	csv  [][]string
}

// Section is a heading with a table, a picture, or both.
type Section struct {
	Heading string
	Half    bool   // it fits beside another one
	Class   string // for the page's style sheet
	Header  []string
	Numbers int // how many of the last columns are numbers
	Rows    []Row
	Picture template.HTML
	Notes   []string
}

// Row is a row of a table.
type Row struct {
	Style string // empty, sum, part or odd
	Cells []string
	// Technical, if set, titles the last cell, which is a message that may be English.
	Technical string
	// Spans, if set, are the last cell as a page shows it.
	Spans []markup.Span
	Kind  string // of a timeline's event
}

// The styles of rows.
const (
	sumRow  = "sum"
	partRow = "part" // of the row above
	oddRow  = "odd"  // it should be zero, and is not
)

// Formats lists the formats, the terminal's first.
func Formats() []string {
	return []string{render.FormatTable, render.FormatJSON, render.FormatCSV, render.FormatMarkdown, render.FormatHTML}
}

// Write writes the statement in one of the [Formats].
func (s *Statement) Write(w io.Writer, format string) (err error) {
	var b bytes.Buffer
	switch format {
	case render.FormatTable:
		b.WriteString(s.terminal(tabular.TerminalWidth(w)))
	case render.FormatMarkdown:
		b.WriteString(s.markdown())
	case render.FormatHTML:
		err = s.page(&b)
	case render.FormatCSV:
		b.WriteString("\uFEFF") // without this mark Excel reads the file in the system's own encoding
		out := csv.NewWriter(&b)
		out.UseCRLF = true
		err = out.WriteAll(s.csv)
	case render.FormatJSON:
		enc := json.NewEncoder(&b)
		enc.SetEscapeHTML(false)
		enc.SetIndent("", "  ")
		err = enc.Encode(s.data)
	default:
		err = fmt.Errorf("use %s", strings.Join(Formats(), ", "))
	}
	if err == nil {
		_, err = b.WriteTo(tabular.Escaping(w))
	}
	if err != nil {
		return fmt.Errorf("write the sale report as %q: %w", format, err)
	}
	return nil
}

func (s *Statement) terminal(width int) string {
	sheet := &tabular.Sheet{Width: width}
	lines := func(all ...string) {
		for _, line := range all {
			sheet.Line(texts.Verbatim(line))
		}
	}
	cells := func(values []string) (row table.Row) {
		for _, value := range values {
			row = append(row, value)
		}
		return row
	}
	lines(s.Title)
	lines(s.Lead...)
	for _, section := range s.Sections {
		if section.Picture != "" && len(section.Rows) == 0 {
			continue
		}
		sheet.Gap()
		var rows []table.Row
		for _, row := range section.Rows {
			if rows = append(rows, cells(row.Cells)); row.Style == partRow {
				rows[len(rows)-1][0] = "  " + row.Cells[0]
			}
		}
		header := cells(section.Header)
		if section.Half {
			header[0] = strings.ToUpper(section.Heading)
		} else {
			lines(strings.ToUpper(section.Heading))
		}
		sheet.Table(header, rows)
		lines(section.Notes...)
	}
	return sheet.String() + "\n"
}

func (s *Statement) markdown() string {
	var b strings.Builder
	paragraphs := func(all ...string) {
		for _, text := range all {
			b.WriteString(markup.Prose(text) + "\n\n")
		}
	}
	cells := func(values []string) (escaped []string) {
		for _, value := range values {
			escaped = append(escaped, markup.Plain(value))
		}
		return escaped
	}
	b.WriteString("# " + markup.Plain(s.Title) + "\n\n")
	paragraphs(s.Lead...)
	for _, section := range s.Sections {
		if section.Picture != "" && len(section.Rows) == 0 {
			continue
		}
		b.WriteString("## " + markup.Plain(section.Heading) + "\n\n")
		var rows [][]string
		for _, row := range section.Rows {
			escaped := cells(row.Cells)
			escaped[0] = fmt.Sprintf(map[string]string{"": "%s", sumRow: "**%s**", oddRow: "**%s**", partRow: "· %s"}[row.Style], escaped[0])
			rows = append(rows, escaped)
		}
		if len(rows) > 0 {
			b.WriteString(markup.Table(cells(section.Header), rows))
		}
		paragraphs(section.Notes...)
	}
	paragraphs(s.Footer)
	return strings.TrimSuffix(b.String(), "\n")
}

// say is a phrase of the catalogue in the statement's language.
func (s *Statement) say(text texts.Text) string { return text.In(s.Language) }

// words are phrases that have no placeholder.
func (s *Statement) words(ids ...string) (all []string) {
	for _, id := range ids {
		all = append(all, s.say(texts.Say(id)))
	}
	return all
}

func (s *Statement) word(id string) string { return s.words(id)[0] }

// zoned is a phrase that names the statement's zone.
func (s *Statement) zoned(id string) string { return s.say(texts.Say(id, "zone", s.zone)) }

func (s *Statement) addUnread(unread []salereport.Unread) {
	section := Section{Heading: s.word("account.unread"), Header: s.words("account.source", "account.of", "account.reason")}
	for _, u := range unread {
		source := cmp.Or(map[string]string{reconcile.SourceRedis: "Redis", reconcile.SourcePostgres: "PostgreSQL"}[u.Source], s.word("account.comparison_itself"))
		row := Row{Cells: []string{source, u.Of, s.say(texts.Translate(u.Reason))}}
		if s.Language == texts.Chinese {
			row.Technical = s.word("account.technical")
		}
		section.Rows = append(section.Rows, row)
	}
	s.addBounded(section)
}

// mostRows bounds the lists that grow with a sale's age. JSON has every row.
const mostRows = 100

// addBounded adds a section, unless it has no rows.
func (s *Statement) addBounded(section Section) {
	if more := len(section.Rows) - mostRows; more > 0 {
		section.Rows, section.Notes = section.Rows[:mostRows], append(section.Notes, s.say(texts.Say("report.more", "n", more)))
	}
	if len(section.Rows) > 0 {
		s.Sections = append(s.Sections, section)
	}
}

func (s *Statement) stamp(at *time.Time) string {
	if at == nil {
		return ""
	}
	return at.In(s.zone).Format(time.DateTime)
}

var (
	//go:embed page.tmpl
	pageTemplate string
	// CSS styles what [Statement.Body] returns.
	//
	//go:embed page.css
	CSS string
)

// templates are parsed on first use, since a daemon may never need them.
var templates = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("page").Funcs(template.FuncMap{"spans": markup.Spans}).Parse(pageTemplate))
})

func (s *Statement) page(w io.Writer) error {
	return templates().Execute(w, struct {
		*Statement
		markup.Head
	}{s, markup.HeadWith(CSS)})
}

// Body is the statement as a part of another page.
func (s *Statement) Body() (template.HTML, error) {
	var b strings.Builder
	if err := templates().ExecuteTemplate(&b, "body", s); err != nil {
		return "", fmt.Errorf("write the sale report: %w", err)
	}
	return template.HTML(b.String()), nil //nolint:gosec // the template has escaped every value
}

// IsNumber reports whether a column holds numbers.
func (s Section) IsNumber(column int) bool { return column >= len(s.Header)-s.Numbers }

// OfReleased lays out the list of buyers who got no order. Every format has every buyer. CSV lacks the
// list's Unknown, since a program would take such a row for a buyer: its caller must show it.
func OfReleased(list *salereport.ReleasedList, lang texts.Language, zone *time.Location) *Statement {
	s := &Statement{Language: lang, zone: zone, data: list, Mood: "good"}
	s.Title, s.Footer = s.say(texts.Say("buyers.title", "activity", list.ActivityID)), s.say(texts.Say("account.footer", "at", s.stamp(&list.MadeAt), "zone", zone))
	s.Lead = []string{s.say(texts.Say("buyers.lead", "n", len(list.Buyers)))}
	user := "buyers.user"
	if !list.RealIDs {
		user, s.Lead = "buyers.user_hash", append(s.Lead, s.word("buyers.hashed"))
	}
	if len(list.Unread) > 0 {
		s.Mood, s.Lead = "warn", append(s.Lead, s.word("account.lead_unread"))
	}
	for _, note := range list.Unknown {
		s.Mood, s.Lead = "warn", append(s.Lead, s.say(note))
	}
	if n := list.Unnamed(); n > 0 {
		s.Mood, s.Lead = "warn", append(s.Lead, s.say(texts.Say("buyers.unnamed", "n", n)))
	}
	section := Section{
		Heading: s.word("buyers.heading"),
		Header: slices.Concat([]string{"SKU"}, s.words("account.version", user, "buyers.reservation", "account.outcome", "account.reason"),
			[]string{s.zoned("buyers.reserved_at"), s.zoned("buyers.decided_at"), s.word("buyers.has_order")}),
	}
	s.csv = [][]string{slices.Concat(s.words("account.activity"), section.Header, s.words("buyers.reason_code"))}
	for _, b := range list.Buyers {
		outcome := map[salereport.Outcome]string{salereport.Refused: "account.refused", salereport.Released: "account.released"}[salereport.Outcome(b.Outcome)]
		cells := []string{
			b.SKUID, strconv.FormatInt(b.Version, 10), b.UserID, b.ReservationID, s.word(outcome), s.say(salereport.ReasonText(salereport.Outcome(b.Outcome), b.Reason)),
			s.stamp(b.ReservedAt), s.stamp(b.DecidedAt), s.say(texts.Label(map[bool]string{true: "yes", false: "no"}[b.HasOrder])),
		}
		if b.UserID == "" {
			cells[len(cells)-1] = s.word("account.unknown")
		}
		row := []string{markup.TextCell(list.ActivityID)}
		for _, cell := range cells {
			row = append(row, markup.TextCell(cell))
		}
		s.csv = append(s.csv, append(row, markup.TextCell(b.Reason)))
		cells[2] = cmp.Or(b.UserID, s.word("account.unknown")) // in a spreadsheet, that word would pass for an id
		section.Rows = append(section.Rows, Row{Cells: cells})
	}
	for _, u := range list.Unread { // a spreadsheet has no other place to say that buyers may be missing
		row := make([]string, len(s.csv[0]))
		row[0], row[5], row[6] = markup.TextCell(list.ActivityID), s.word("account.unread"), markup.TextCell(u.Of+": "+s.say(texts.Translate(u.Reason)))
		s.csv = append(s.csv, row)
	}
	s.addUnread(list.Unread)
	if len(section.Rows) > 0 {
		s.Sections = append(s.Sections, section)
	}
	return s
}
