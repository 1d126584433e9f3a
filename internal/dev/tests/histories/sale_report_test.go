package histories

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/dev/devstack/servicetest"
	"github.com/seckill/reconciler/internal/report/figures"
	"github.com/seckill/reconciler/internal/report/salereport"
	"github.com/seckill/reconciler/internal/services"
	"github.com/seckill/reconciler/reservation"
)

// checkSaleReport compares the report of the sale with a count of keys and tables. Where those do not add up, the sale report
// must name exactly that much as unexplained.
func (w *world) checkSaleReport() (broken []string) {
	w.inDaemon(operatorName, step{"account"}, func(ctx context.Context, cli *daemon.Daemon) (any, error) { // whose Redis reads the history's clock
		broken = w.compareSaleReport(ctx, servicetest.With(w.t, cli.Redis, cli.Postgres, services.Fixed(w.settings)).NewSaleReports())
		return "read", nil
	})
	return broken
}

func (w *world) compareSaleReport(ctx context.Context, reader *salereport.Reader) (broken []string) {
	units, buyers := w.ownSaleReport()
	for _, everyRequest := range []bool{true, false} {
		made, err := reader.Read(ctx, salereport.Query{ActivityID: activity, TurnedAway: everyRequest, CompareFor: time.Nanosecond})
		if w.must(err); err != nil {
			return nil
		}
		u, b := made.Total.Units, made.Total.Buyers
		if u.PaidBeyondQuota > 0 && w.hasGoodsBeyondGrant() { // the count has them as unexplained
			u.Added -= u.PaidBeyondQuota
			u.Unexplained -= u.PaidBeyondQuota
		}
		if got := (unitCount{u.Offered + u.Added - u.Withdrawn, u.Sold, u.HeldByCancelled, u.HeldForWaiting, u.Left, u.Unexplained}); got != units {
			broken = append(broken, fmt.Sprintf("account: the units differ from the count: %+v, want %+v", got, units))
		}
		got := buyerCount{b.Ordered, b.Cancelled, b.Refused + b.Released, b.Waiting, b.Unexplained}
		if !everyRequest { // only its request may be left of a reservation that holds no unit
			got.unexplained = max(got.unexplained, buyers.unexplained)
			got.gotNothing += min(max(buyers.gotNothing-got.gotNothing, 0), w.refusedWithoutTrace())
		}
		if got != buyers {
			broken = append(broken, fmt.Sprintf("account: the buyers differ from the count: %+v, want %+v", got, buyers))
		}
	}
	return broken
}

type (
	unitCount  struct{ toSell, sold, cancelled, waiting, left, unexplained figures.Count }
	buyerCount struct{ ordered, cancelled, gotNothing, waiting, unexplained figures.Count }
)

// refusedWithoutTrace counts the refusals whose claim names no version and whose hash is lost.
func (w *world) refusedWithoutTrace() (n figures.Count) {
	for _, id := range column[string](w, `SELECT reservation_id FROM seckill.reservation_claim WHERE outcome = 'REJECTED' AND activity_version IS NULL`) {
		if r := w.purchaseWithID(id); r != nil && w.redis.Exists(w.ctx, reservation.DefaultKeyspace.Reservation(r.scope, id)).Val() == 0 {
			n++
		}
	}
	return n
}

func (w *world) ownSaleReport() (total unitCount, buyers buyerCount) {
	byVersion := map[int64]*unitCount{}
	for _, row := range column[[]int64](w, `SELECT ARRAY[activity_version, bucket_id, CASE WHEN confirmed_at IS NULL THEN initial ELSE 0 END] FROM seckill.scope`) {
		b := reservation.Scope{ActivityID: activity, SKUID: sku, Version: row[0], Bucket: row[1]}
		if byVersion[b.Version] == nil {
			byVersion[b.Version] = &unitCount{}
		}
		available, err := w.redis.HGet(w.ctx, reservation.DefaultKeyspace.Stock(b), "available").Int64()
		if err != nil { // a roll has not opened it yet
			available = row[2]
		}
		byVersion[b.Version].left += figures.Count(available + w.onTheirWayTo(b))
	}
	c := &census{world: w, verdicts: w.verdicts()}
	placed := map[string]bool{}
	for _, id := range column[string](w, `SELECT reservation_id FROM seckill.reservation_claim WHERE activity_version IS NOT NULL`) {
		placed[id] = true
	}
	for _, r := range w.purchases {
		if units := byVersion[r.scope.Version]; units != nil {
			c.countPurchase(r, placed[r.id], units, &buyers)
		}
	}
	newest := slices.Max(slices.Collect(maps.Keys(byVersion)))
	handed := func(version int64) figures.Count { // what a version got from those before it
		return figures.Count(column[int64](w, `SELECT coalesce(allocated, total) FROM seckill.scope_allocation WHERE activity_version = $1`, version)[0])
	}
	var heldInRolled figures.Count
	var paidLate figures.Count // orders beyond what the rolled versions have kept
	for version, units := range byVersion {
		units.left = max(units.left-figures.Count(w.untaken(version)), 0) // they count as withheld from the decision on
		if units.left == 0 {                                              // a held unit that is pending withdrawal counts only as withdrawn
			units.waiting -= min(units.waiting, w.pendingWithdrawal(version))
			units.cancelled -= min(units.cancelled, figures.Count(c.lostDebitsIn(version))) // a doubled unit counts once, as sold
		}

		total.toSell += w.adjustedBy(version)
		withheld := figures.Count(w.levelOf(version))

		if version < newest { // what it has not sold or passed on stays with its cancelled orders, or stays withheld
			stayed := handed(version) + w.adjustedBy(version) - handed(version+1) - units.sold
			paidLate += max(-stayed, 0)

			units.left = 0
			units.waiting = 0
			kept := max(stayed, 0)
			units.cancelled = min(units.cancelled, kept)
			heldInRolled += units.cancelled
			unheld := max(stayed-units.cancelled, 0)
			withheld = min(withheld, unheld)
		}

		total.toSell -= withheld
		total.sold += units.sold
		total.cancelled += units.cancelled
		total.waiting += units.waiting
		total.left += units.left
	}

	// A unit that an operator has added again counts once.
	again := min(figures.Count(w.ledger.offeredAgain), heldInRolled)
	total.toSell -= again
	total.cancelled -= again

	// A unit that is withheld for such an order is simply sold.
	total.toSell += figures.Count(w.played[0].number("units")) + min(paidLate, figures.Count(w.levelOf(newest)))
	total.unexplained = total.toSell - total.sold - total.cancelled - total.waiting - total.left
	return total, buyers
}

// adjustedBy adds up a version's stock adjustments.
func (w *world) adjustedBy(version int64) figures.Count {
	return figures.Count(column[int64](w, `SELECT coalesce(sum(sign(amount) * booked), 0)::bigint FROM seckill.stock_supply
		WHERE activity_version = $1`, version)[0])
}

// onTheirWayTo counts the added units that a bucket has yet to take.
func (w *world) onTheirWayTo(b reservation.Scope) (units int64) {
	for _, row := range column[struct {
		ID     string
		Booked int64
	}](w, `SELECT (supply_id, booked) FROM seckill.stock_supply WHERE (activity_version, bucket_id, state) = ($1, $2, 'OUT') AND amount > 0`, b.Version, b.Bucket) {
		moved, _ := w.redis.HGet(w.ctx, reservation.DefaultKeyspace.Transfer(b, row.ID), "amount").Int64()
		units += row.Booked - moved
	}
	return units
}

// pendingWithdrawal counts the units that the level and open withdrawals have yet to take from the version.
func (w *world) pendingWithdrawal(version int64) figures.Count {
	units := figures.Count(max(w.untaken(version), 0))

	for _, row := range column[withdrawal](w, `SELECT (supply_id, activity_version, bucket_id, booked) FROM seckill.stock_supply
		WHERE (activity_version, state) = ($1, 'OUT') AND amount < 0`, version) {
		scope := reservation.Scope{ActivityID: activity, SKUID: sku, Version: version, Bucket: row.Bucket}
		moved, _ := w.redis.HGet(w.ctx, reservation.DefaultKeyspace.Transfer(scope, row.ID), "amount").Int64()
		units += figures.Count(max(row.Units-moved, 0))
	}
	return units
}

// countPurchase counts a request if it made a reservation of which some trace names the sale.
func (c *census) countPurchase(r *purchase, placed bool, units *unitCount, buyers *buyerCount) {
	v := c.verdicts[r.id]
	status := reservation.Status(c.redis.HGet(c.ctx, reservation.DefaultKeyspace.Reservation(r.scope, r.id), "status").Val())
	holds := status != "" && status != reservation.StatusReleased || status == "" && c.indexed(r)
	result, _ := reservation.ParseRequestResult(c.redis.HGet(c.ctx, reservation.DefaultKeyspace.Request(r.scope, r.name), r.name).Val())
	traced := result.Accepts(r.id) || result.ReservationID == r.id && result.Status == "ORDER_CANCELLED" || c.indexed(r) || placed && v.excluded()
	switch {
	case v.active():
		buyers.ordered++
		units.sold++
	case v.cancelled():
		if buyers.cancelled++; holds {
			units.cancelled++
		}
	case !traced:
	case status == reservation.StatusOrderCreated || v.claim == "ORDER":
		buyers.unexplained++
	case v.excluded() || status == reservation.StatusReleased:
		if buyers.gotNothing++; holds {
			units.waiting++
		}
	case holds:
		buyers.waiting++
		units.waiting++
	default:
		buyers.unexplained++
	}
}
