package histories

import (
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// returnMoves join the repertoire in a sale with returns.
var returnMoves = slices.Repeat([]move{
	(*dice).order, (*dice).cancelAndReturn, (*dice).cancelAndReturn, (*dice).returnUnits, (*dice).payLate,
}, 5)

func (d *dice) order() history {
	return d.about((*purchase).queued, func(r *purchase) history {
		to := pick(d, consumers...)
		return d.by(to, stepf("deliver %s to=%s", r.name, to))
	})
}

func (d *dice) cancelAndReturn() history {
	if steps := d.cancel(); steps != nil {
		return append(history{steps[0].with("restock", "1")}, d.returnUnits()...)
	}
	return nil
}

func (d *dice) returnUnits() history {
	by := pick(d, daemons...)
	return d.by(by, stepf("pass returns by=%s", by))
}

func (d *dice) payLate() history {
	verdicts := d.w.verdicts()
	return d.about(func(r *purchase) bool { return verdicts[r.id].cancelled() }, func(r *purchase) history {
		return history{{"pay", r.name}}
	})
}

// payLate makes a cancelled order active again, if the shop has stock for it.
func payLate(w *world, _ step, r *purchase) string {
	undo := func() {}
	if w.hasOneRow() || w.has("cap", "ignored") && !w.has("maker", "tool") {
		undo = w.moveBack(r.scope.VersionID())
	}
	tag, err := w.db.Exec(w.ctx, `
		WITH paid AS (UPDATE shop.orders SET status = 'PAID' WHERE reservation_id = $1 AND status = 'CANCELLED' RETURNING activity_version)
		UPDATE shop.stock AS s SET sold = greatest(sold, -- a cancellation may have kept its stock
			1 + (SELECT count(*) FROM shop.orders WHERE activity_version = s.activity_version AND status <> 'CANCELLED'))
		WHERE activity_version IN (TABLE paid)`, r.id)
	if tag.RowsAffected() == 0 { // no stock is left, or the user has ordered again
		undo()
		return skipped(fmt.Sprint("the shop refunds it: ", err))
	}
	w.uncancel(r)
	return "done"
}

func (w *world) uncancel(r *purchase) {
	r.uncancelledAt = len(w.played)
	w.redis.setClock(w.redis.now.Add(time.Millisecond)) // the clock stands still otherwise, and a real grace takes time
}

// checkReturn checks S1 at the moment at which a unit is returned, by a process that has been at work since the
// given step. A payment may overtake the decision, but a unit that was taken after the payment must stay.
func (w *world) checkReturn(r *purchase, since int) {
	retaken := slices.ContainsFunc(w.redis.log[slotOf(r.scope)], func(e write) bool { return e.taken[r] > 0 && e.step > r.uncancelledAt })
	if v := w.verdicts()[r.id]; !v.cancelled() && (r.uncancelledAt < since || retaken) {
		w.breaks = append(w.breaks, fmt.Sprintf("S1: a unit is returned without a cancellation: %s at step %d, %+v", r.name, len(w.played), v))
	}
}

// countReturns checks that no cancelled order holds a unit in a bucket that is on sale.
func (c *census) countReturns(b bucket) {
	if !c.settings.Returns.Enabled || b.State != "ACTIVE" && b.State != "PAUSED" {
		return
	}
	wrongCounter := column[bool](c.world, `
		SELECT sold <> (SELECT count(*) FROM shop.orders WHERE activity_version = $1 AND status <> 'CANCELLED')
		FROM shop.stock WHERE activity_version = $1`, b.Version)
	if !slices.Contains(wrongCounter, false) && c.asks(b.VersionID().Scope(0), "returns_waiting") {
		return
	}
	for _, r := range c.purchases {
		if r.scope == b.Scope && c.verdicts[r.id].cancelled() {
			status := c.redis.HGet(c.ctx, reservation.DefaultKeyspace.Reservation(r.scope, r.id), "status").Val()
			c.expectf(status != "ORDER_CREATED", "L2: a cancelled order keeps its unit: %s in %s", r.name, slotOf(r.scope))
		}
	}
}
