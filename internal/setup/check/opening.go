package check

import (
	"time"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reconcile/render"
)

// impact is what a report means for the shop.
type impact struct {
	heldForNobody     int64 // units
	ordersWithoutUnit int64
	cancelledHolding  int64 // cancelled orders that hold their units
	cancelledOnSale   int64 // cancelled orders whose reservations stand, and whose units are on sale again
	buyers            int   // who hold a unit and have no order yet
	longestWait       time.Duration
}

// impactOf adds up a report. A unit that nobody holds and an order without one cancel out in a scope's deviation, so the
// findings have to tell them apart.
func impactOf(r *reconcile.Report) (h impact) {
	withoutUnit, cancelled := map[reconcile.Scope]int64{}, map[reconcile.Scope]int64{}
	for _, f := range r.Findings {
		switch listed, _ := f.Evidence.InExpiryIndex(); {
		case f.LacksUnit():
			withoutUnit[f.Scope]++
		case f.Check == reconcile.CheckOrphanMember && listed: // counted as undecided
			h.heldForNobody++
		case f.Check == reconcile.CheckCancelledHoldsStock:
			cancelled[f.Scope]++
		}
	}
	for _, s := range r.Scopes {
		h.ordersWithoutUnit += withoutUnit[s.Scope]
		if s.Deviation == nil || s.Verdict != reconcile.VerdictDrift {
			continue
		}
		if r.Omitted[reconcile.CheckCancelledHoldsStock] > 0 && s.Postgres != nil { // the findings are only some of them
			cancelled[s.Scope] = s.Postgres.Cancelled
		}
		surplus := *s.Deviation + withoutUnit[s.Scope] - offeredTwice(s.Redis)
		// A counter that is short by no more than the cancelled orders still covers every active one.
		onSale := min(max(-surplus, 0), cancelled[s.Scope])
		if h.cancelledHolding -= onSale; onSale == -surplus { // a larger gap has another cause
			h.cancelledOnSale += onSale
		}
		h.heldForNobody, h.ordersWithoutUnit = h.heldForNobody+max(surplus, 0), h.ordersWithoutUnit+max(-surplus, 0)-onSale
	}
	h.cancelledHolding += int64(r.Summary[reconcile.CheckCancelledHoldsStock])
	for _, w := range r.Waiting {
		if !w.Ordered {
			h.buyers, h.longestWait = h.buyers+w.Count, max(h.longestWait, (time.Duration(w.LongestMS)*time.Millisecond).Round(time.Second))
		}
	}
	return h
}

// offeredTwice counts the units that are both available and reserved, as when a shop has set only one of the counters.
// It is negative for units that are neither.
func offeredTwice(c *reconcile.RedisCount) int64 {
	if c == nil || c.Initial == nil || c.Available == nil || c.Reserved == nil {
		return 0
	}
	return *c.Available + *c.Reserved - *c.Initial
}

// Next says how to go on.
func (r *Result) Next() texts.Text {
	if r.Installed {
		return texts.Say("check.next_installed")
	}
	return texts.Say("check.next")
}

// Opening says what an operator wants to know first. It calls nothing fine that was not looked at.
func Opening(r *reconcile.Report) (lines []texts.Text) {
	h, whole := impactOf(r), r.Verdict != reconcile.VerdictIncomplete && len(r.Scopes) > 0
	say := func(affected bool, bad texts.Text, known bool, fine texts.Text) {
		if affected {
			lines = append(lines, bad)
		} else if known {
			lines = append(lines, fine)
		}
	}
	say(h.heldForNobody > 0, texts.Say("check.held", "n", h.heldForNobody), whole, texts.Say("check.none_held"))
	say(h.ordersWithoutUnit > 0, texts.Say("check.without_unit", "n", h.ordersWithoutUnit), whole, texts.Say("check.none_without_unit"))
	say(h.buyers > 0, texts.Say("check.buyers", "n", h.buyers, "longest", h.longestWait), whole && r.WaitingUnread == "", texts.Say("check.no_buyers"))
	for _, w := range r.Waiting {
		if !w.Ordered {
			lines = append(lines, texts.Say("check.item", "text", render.WaitingText(w)))
		}
	}
	if h.cancelledOnSale > 0 { // the shop gives units back itself, so returns are no advice for it
		lines = append(lines, texts.Say("check.cancelled_on_sale", "n", h.cancelledOnSale))
	} else if h.cancelledHolding > 0 {
		lines = append(lines, texts.Say("check.cancelled_hold", "n", h.cancelledHolding))
	}
	if r.Verdict == reconcile.VerdictDrift && h.heldForNobody+h.ordersWithoutUnit+h.cancelledOnSale == 0 {
		lines = append(lines, texts.Say("check.other_drift"))
	}
	if !whole {
		lines = append(lines, texts.Say("check.partly"))
	}
	return lines
}
