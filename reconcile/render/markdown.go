package render

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/seckill/reconciler/internal/texts/markup"
	"github.com/seckill/reconciler/reconcile"
)

// markdownRows keeps each list short enough for a ticket.
const markdownRows = 20

func writeMarkdown(w io.Writer, r *reconcile.Report, t tally) error {
	var m markdown
	m.printf("## Reconciliation: %s\n\n%s\n\n", r.Verdict, verdictText(r))
	m.table([]string{"", ""}, [][]string{
		{"Run", code(r.RunID) + " (" + r.Mode + ")"},
		{"Time", fmt.Sprintf("%s to %s (%s)", stamp(r.StartedAt), stamp(r.FinishedAt), duration(r))},
		{"Scopes", t.scopesText()},
		{"Findings", t.findingsText()},
		{"Incomplete", strconv.Itoa(t.incomplete)},
	})
	m.printf("### What to do next\n\n")
	for i, step := range nextSteps(r, t) {
		m.printf("%d. %s\n", i+1, markup.Prose(step))
	}
	m.printf("\n")
	m.findings(t)
	m.accepted(r)
	m.incomplete(r)
	m.notMade(r)
	m.scopes(r)
	_, err := io.WriteString(w, strings.TrimRight(m.String(), "\n")+"\n")
	return err
}

// A value is plain text, or code.
var plain, code = markup.Plain, markup.Code

type markdown struct{ strings.Builder }

func (m *markdown) printf(format string, args ...any) { fmt.Fprintf(m, format, args...) }

// table writes cells that are Markdown already.
func (m *markdown) table(header []string, rows [][]string) { m.WriteString(markup.Table(header, rows)) }

// rest says how many rows are left out.
func (m *markdown) rest(n int) {
	if n > 0 {
		m.printf("… and %d more: `--output json` has all of them.\n\n", n)
	}
}

func (m *markdown) findings(t tally) {
	if len(t.checks) == 0 {
		return
	}
	var rows [][]string
	for _, c := range t.checks {
		rows = append(rows, []string{code(c.ID), plain(string(c.Severity)), strconv.Itoa(c.open), strconv.Itoa(c.repaired)})
	}
	m.printf("### Findings\n\n")
	m.table([]string{"Check", "Severity", "Stand", "Repaired"}, rows)
	for _, c := range t.checks {
		m.printf("#### %s (%d)\n\n", code(c.ID), c.open)
		rows := make([][]string, 0, markdownRows)
		for _, f := range c.findings[:min(len(c.findings), markdownRows)] {
			rows = append(rows, []string{
				code(ScopeText(&f.Scope)), code(f.Subject), plain(f.Message), strconv.Itoa(f.Rounds), plain(repairCell(f.Repair)),
			})
		}
		m.table([]string{"Scope", "Subject", "Finding", "Rounds", "Repair"}, rows)
		m.rest(c.open + c.repaired - len(rows))
	}
}

func repairCell(r reconcile.Repair) string {
	state := repairText(r)
	switch {
	case r.Detail == "":
		return state
	case state == "-":
		return r.Detail
	default:
		return state + ": " + r.Detail
	}
}

func (m *markdown) accepted(r *reconcile.Report) {
	if len(r.Accepted) == 0 {
		return
	}
	var rows [][]string
	for _, a := range r.Accepted[:min(len(r.Accepted), markdownRows)] {
		rows = append(rows, []string{code(a.Check), code(ScopeText(&a.Scope)), code(a.Subject), plain(a.Message), plain(a.By), plain(a.Reason)})
	}
	m.printf("### Accepted differences\n\n")
	m.table([]string{"Check", "Scope", "Subject", "Difference", "Accepted by", "Reason"}, rows)
	m.rest(len(r.Accepted) + r.AcceptedOmitted - len(rows))
}

func (m *markdown) incomplete(r *reconcile.Report) {
	if len(r.Incomplete) == 0 {
		return
	}
	var rows [][]string
	for _, i := range r.Incomplete[:min(len(r.Incomplete), markdownRows)] {
		rows = append(rows, []string{plain(i.Source), code(ScopeText(i.Scope)), plain(i.Reason)})
	}
	m.printf("### Incomplete\n\n")
	m.table([]string{"Source", "Scope", "Why"}, rows)
	m.rest(len(r.Incomplete) - len(rows))
}

func (m *markdown) notMade(r *reconcile.Report) {
	var rows [][]string
	for _, n := range notMadeRows(r) {
		rows = append(rows, []string{code(n.Check), plain(n.Reason)})
	}
	if len(rows) > 0 {
		m.printf("### Checks that were not made\n\n")
		m.table([]string{"Check", "Why"}, rows)
	}
}

func (m *markdown) scopes(r *reconcile.Report) {
	if len(r.Scopes) == 0 {
		return
	}
	var rows [][]string
	numbers := columnsOf(r)
	for _, s := range worstFirst(r.Scopes)[:min(len(r.Scopes), markdownRows)] {
		row := append([]string{code(s.Reservation().Tag())}, numbers.cells(s)...)
		rows = append(rows, append(row, plain(scopeVerdict(s).EN)))
	}
	m.printf("### Scopes\n\n")
	m.table(slices.Concat([]string{"Scope"}, numbers.titles(), []string{"Verdict"}), rows)
	m.rest(len(r.Scopes) - len(rows))
}
