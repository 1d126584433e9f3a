package render

import (
	"time"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
)

// WaitingText says how many reservations of a group wait, for how long, and what the daemon does about it.
func WaitingText(w reconcile.Waiting) texts.Text {
	return texts.Say("waiting.group", "n", w.Count, "longest", (time.Duration(w.LongestMS) * time.Millisecond).Round(time.Second),
		"next", texts.Action(w.Next), "why", texts.Named(texts.Cause(w.Cause), w.Cause))
}

// overdueTexts is empty for a report without overdue reservations.
func overdueTexts(r *reconcile.Report) (lines []texts.Text) {
	if n := r.Overdue(); n > 0 {
		lines = append(lines, texts.Say("waiting.overdue", "n", n))
	}
	for _, w := range overdueGroups(r) {
		lines = append(lines, WaitingText(w))
	}
	if r.WaitingUnread != "" {
		lines = append(lines, texts.Say("waiting.unread", "why", r.WaitingUnread))
	}
	return lines
}

func overdueGroups(r *reconcile.Report) (groups []reconcile.Waiting) {
	for _, w := range r.Waiting {
		if w.Overdue {
			groups = append(groups, w)
		}
	}
	return groups
}

// overdueSummary ends the table's last line, so that "consistent" does not stand there alone.
func overdueSummary(r *reconcile.Report) texts.Text {
	if n := r.Overdue(); n > 0 {
		return texts.Say("waiting.summary", "n", n)
	}
	return texts.Text{}
}
