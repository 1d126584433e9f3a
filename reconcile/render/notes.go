package render

import (
	"time"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
)

// acceptedNamed is how many accepted differences an operator is shown.
const acceptedNamed = 20

// AcceptedTexts has a line for each difference that an operator has accepted.
func AcceptedTexts(r *reconcile.Report) []texts.Text { return acceptedTextsIn(r, time.UTC) }

// acceptedTextsIn is [AcceptedTexts] with its times in a zone.
func acceptedTextsIn(r *reconcile.Report, zone *time.Location) (lines []texts.Text) {
	for _, a := range r.Accepted[:min(len(r.Accepted), acceptedNamed)] {
		lines = append(lines, acceptedText(a, zone))
	}
	if more := len(r.Accepted) - len(lines) + r.AcceptedOmitted; more > 0 {
		lines = append(lines, texts.Say("accepted.more", "n", more))
	}
	return lines
}

func acceptedText(a reconcile.Accepted, zone *time.Location) texts.Text {
	if a.Check == reconcile.CheckConfigMissing {
		return texts.Say("accepted.given_up", "scope", a.Subject)
	}
	return texts.Say("accepted.line", "by", a.By, "at", stamp(a.At, zone), "subject", a.Subject, "reason", a.Reason,
		"what", texts.Named(texts.Kind(a.Check, texts.About{}).Title, a.Check))
}

// PresumedTexts says what a reconciliation has taken for archived orders without looking. It is one line, or none.
func PresumedTexts(r *reconcile.Report) []texts.Text {
	var units int64
	for _, s := range r.Scopes {
		units += s.PresumedArchived
	}
	if units == 0 {
		return nil
	}
	return []texts.Text{texts.Say("report.presumed_archived", "n", units)}
}

// otherSalesNamed is how many sales of other environments an operator is shown.
const otherSalesNamed = 5

// UnregisteredTexts says which sales were not compared because nobody has registered them.
func UnregisteredTexts(r *reconcile.Report) (lines []texts.Text) {
	others, ours := 0, map[string]int{}
	for _, sale := range ourUnregistered(r) {
		ours[sale.ActivityID]++
	}
	for _, sale := range r.Unregistered {
		switch n := ours[sale.ActivityID]; {
		case !sale.Ours:
			if others++; others <= otherSalesNamed {
				lines = append(lines, SaleText(sale))
			}
		case n == 1:
			lines = append(lines, SaleText(sale))
		case n > 1:
			lines = append(lines, texts.Say("unregistered.activity", "n", n, "activity", sale.ActivityID))
			delete(ours, sale.ActivityID)
		}
	}
	if more := max(others-otherSalesNamed, 0) + r.UnregisteredOmitted; more > 0 {
		lines = append(lines, texts.Say("unregistered.more", "n", more))
	}
	if r.UnregisteredUnsearched != "" {
		lines = append(lines, texts.Say("unregistered.unsearched", "why", r.UnregisteredUnsearched))
	}
	return lines
}

// SaleText says whose an unregistered sale is, and what to do about it.
func SaleText(sale reconcile.UnregisteredSale) texts.Text {
	name, flags := sale.VersionID().String(), texts.VersionFlags(sale.VersionID())
	switch {
	case sale.Ours:
		return texts.Say("unregistered.ours", "sale", name, "flags", flags)
	case sale.NotOurs == reconcile.OtherPostgres:
		return texts.Say("unregistered.other_postgres", "sale", name)
	default:
		return texts.Say("unregistered.no_order", "sale", name, "flags", flags)
	}
}

// ourUnregistered are the sales that belong into a list of what is wrong.
func ourUnregistered(r *reconcile.Report) (ours []reconcile.UnregisteredSale) {
	for _, sale := range r.Unregistered {
		if sale.Ours {
			ours = append(ours, sale)
		}
	}
	return ours
}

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
