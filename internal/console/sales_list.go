package console

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/inspect"
)

// salesList is the table of sales. Filter and order are in the address, so they survive a refresh and can be shared.
type salesList struct {
	Text, Show, Sort string

	Tabs []tab
	Rows []*versionRow
	More int // cut off
	Idle int // folded into one line
}

type tab struct {
	Name, Path string
	Count      int
	Current    bool
}

var salesTabs = []struct {
	name string
	has  func(*versionRow) bool
}{
	{"all", func(*versionRow) bool { return true }},
	{"trouble", (*versionRow).troubled},
	{"selling", func(v *versionRow) bool { return v.Status == inspect.SaleSelling }},
	{"idle", (*versionRow).idle},
}

// salesOrders are ascending. A "-" before the name reverses one.
var salesOrders = map[string]func(a, b *versionRow) int{
	"sale": func(a, b *versionRow) int {
		return cmp.Or(cmp.Compare(a.ActivityID, b.ActivityID), cmp.Compare(a.SKUID, b.SKUID), cmp.Compare(a.Version, b.Version))
	},
	"status":   func(a, b *versionRow) int { return cmp.Compare(a.urgency(), b.urgency()) },
	"left":     func(a, b *versionRow) int { return cmp.Compare(a.Available, b.Available) },
	"reserved": func(a, b *versionRow) int { return cmp.Compare(a.Reserved, b.Reserved) },
	"backlog":  func(a, b *versionRow) int { return cmp.Compare(a.Undecided, b.Undecided) },
	"wait":     func(a, b *versionRow) int { return cmp.Compare(a.OldestWait, b.OldestWait) },
	"ends":     func(a, b *versionRow) int { return a.EndsAt.Compare(b.EndsAt) },
}

// shownIdle is how many idle sales still get rows: somebody who has just created a sale wants to see it.
const shownIdle = 3

func listSales(all []*versionRow, query url.Values) salesList {
	l := salesList{Text: strings.TrimSpace(query.Get("q")), Show: query.Get("show"), Sort: query.Get("sort")}
	words := strings.Fields(strings.ToLower(l.Text))
	all = only(all, func(v *versionRow) bool {
		name := strings.ToLower(fmt.Sprintf("%s / %s · v%d", v.ActivityID, v.SKUID, v.Version))
		return !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(name, word) })
	})
	l.Rows = all
	for _, t := range salesTabs {
		rows, current := only(all, t.has), t.name == cmp.Or(l.Show, "all")
		l.Tabs = append(l.Tabs, tab{t.name, l.With("show", t.name), len(rows), current})
		if current {
			l.Rows = rows
		}
	}
	if idle := len(only(all, (*versionRow).idle)); idle > shownIdle && l.Text+l.Show+l.Sort == "" {
		l.Rows, l.Idle = slices.DeleteFunc(l.Rows, (*versionRow).idle), idle
	}
	column, descending := strings.CutPrefix(l.Sort, "-")
	if salesOrders[column] == nil {
		column, descending = "status", false
	}
	slices.SortStableFunc(l.Rows, salesOrders[column])
	if descending {
		slices.Reverse(l.Rows)
	}
	if query.Get("all") == "" {
		l.Rows, l.More = first(l.Rows)
	}
	return l
}

// With returns the address of the list with one parameter changed.
func (l salesList) With(name, value string) string {
	query := url.Values{"q": {l.Text}, "show": {l.Show}, "sort": {l.Sort}}
	query.Set(name, value)
	maps.DeleteFunc(query, func(_ string, values []string) bool { return values[0] == "" })
	return "/?" + query.Encode() + "#sales"
}

type columnHead struct{ Name, Class, Order, Path string }

// Column returns a column's heading, whose link sorts by it or reverses the order.
func (l salesList) Column(name, class string) columnHead {
	switch sort := cmp.Or(l.Sort, "status"); {
	case sort == name:
		return columnHead{name, class, "ascending", l.With("sort", "-"+name)}
	case sort == "-"+name:
		return columnHead{name, class, "descending", l.With("sort", name)}
	case name == "reserved" || name == "backlog" || name == "wait": // people look for the largest
		return columnHead{name, class, "", l.With("sort", "-"+name)}
	default:
		return columnHead{name, class, "", l.With("sort", name)}
	}
}
