package render

import (
	"fmt"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
)

// columns are the numbers in a table of scopes. Returned and supplied units appear only if some scope has any.
type columns struct{ returned, supplied bool }

func columnsOf(r *reconcile.Report) columns {
	return columns{
		returned: slices.ContainsFunc(r.Scopes, func(s reconcile.ScopeReport) bool { return s.Redis != nil && s.Redis.ReturnedTotal != 0 }),
		supplied: slices.ContainsFunc(r.Scopes, func(s reconcile.ScopeReport) bool { return s.Supplied != 0 }),
	}
}

// heads are in capitals, as the catalogue's labels are.
func (c columns) heads() []string {
	heads := []string{"INITIAL", "AVAILABLE", "RESERVED", "RELEASED", "PENDING", "EXPIRY", "ACTIVE", "CANCELLED", "DEVIATION"}
	if c.returned {
		heads = append(heads, "RETURNED")
	}
	if c.supplied {
		heads = append(heads, "SUPPLIED")
	}
	return heads
}

// titles are the heads for Markdown and HTML.
func (c columns) titles(t tally) []string {
	titles := c.heads()
	for i, head := range titles {
		titles[i] = t.say(texts.Text{EN: head[:1] + strings.ToLower(head[1:]), ZH: texts.Label(head).ZH})
	}
	return titles
}

func (c columns) cells(s reconcile.ScopeReport) (cells []string) {
	for _, n := range s.Numbers() {
		cells = append(cells, numberText(n))
	}
	if c.returned {
		var returned reconcile.NamedNumber
		if s.Redis != nil && s.Redis.Initial != nil { // the count is lost with the stock
			returned.Value = &s.Redis.ReturnedTotal
		}
		cells = append(cells, numberText(returned))
	}
	if c.supplied {
		cells = append(cells, fmt.Sprintf("%+d", s.Supplied))
	}
	return cells
}
