package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// shownRows bounds each list of a page.
const shownRows = 50

// first is the rows that a page shows, and how many more there are.
func first[T any](rows []T) (shown []T, more int) { return firstN(rows, shownRows) }

func firstN[T any](rows []T, n int) (shown []T, more int) {
	n = min(len(rows), n)
	return rows[:n], len(rows) - n
}

// only returns the wanted rows in a new slice.
func only[T any](rows []T, wanted func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(rows), func(row T) bool { return !wanted(row) })
}

// unread is one reason why something could not be read.
type unread struct {
	Source, Scope, Reason string // Scope is one of the affected scopes, or empty
	Count                 int
}

// byReason groups failed reads, most frequent first, so that a dead server is one line.
func byReason(all []unread) []unread {
	var joined []unread
	at := map[[2]string]int{}
	for _, u := range all {
		reason := u.Reason
		if u.Scope != "" {
			reason = strings.ReplaceAll(reason, u.Scope, "…")
		}
		key := [2]string{u.Source, reason}
		i, known := at[key]
		if !known {
			i = len(joined)
			at[key] = i
			joined = append(joined, u)
			joined[i].Count = 0
		}
		joined[i].Count++
	}
	slices.SortStableFunc(joined, func(a, b unread) int { return cmp.Compare(b.Count, a.Count) })
	shown, more := first(joined)
	if more > 0 {
		shown = append(slices.Clip(shown), unread{Reason: fmt.Sprintf("and for %d reasons more", more), Count: 1})
	}
	return shown
}
