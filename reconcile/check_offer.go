package reconcile

import (
	"context"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/internal/counting"
	"github.com/seckill/reconciler/reservation"
)

// The causes of [CheckOffersTooMany] and [CheckOffersTooFew].
const (
	CauseShopHasFewer = "shop_has_fewer"
	CauseShopHasMore  = "shop_has_more"
	CauseNoStockRow   = "no_stock_row"
)

// onSale returns the first bucket of a version that was counted in this round, if somebody can still buy the version.
func (k *skuReading) onSale(v Version) *scopeReading {
	at := k.first(v.Number)
	if at == nil || v.Successor != 0 || !v.EndsAt.IsZero() && at.NowMS >= v.EndsAt.UnixMilli() {
		return nil
	}
	sells := func(b Bucket) bool { return b.State == reservation.ScopeActive || b.State == reservation.ScopePaused }
	if !slices.ContainsFunc(v.Buckets, sells) {
		return nil
	}
	return at
}

// tooManyOffered finds versions in which buyers will be queued and then refused.
func tooManyOffered(k *skuReading) (out []contradiction) {
	for _, v := range k.SKU.Versions {
		at := k.onSale(v)
		o, known := k.Offer(v, k.total(v))
		if at == nil || !known || o.TooMany() == 0 {
			continue
		}
		c := offerContradiction(CheckOffersTooMany, at, o, o.TooMany())
		c.cause = CauseShopHasFewer
		c.message = fmt.Sprintf("Redis offers %d units that the shop lacks: its total is %d, and %d are sold", o.TooMany(), o.Total, o.Sold)
		if o.TooManyAfterReturns() <= o.Difference()-v.Booked.Difference {
			k.leaveToReturns(&c, v)
		}
		k.leaveEditsToRepair(&c, o)
		out = append(out, c)
	}
	return out
}

// tooFewOffered finds units of the shop that nobody can buy, and versions that the shop does not know.
func tooFewOffered(k *skuReading) (out []contradiction) {
	for _, v := range k.SKU.Versions {
		at := k.onSale(v)
		_, hasRow := k.Sold[v.Number]
		switch o, known := k.Offer(v, k.total(v)); {
		case at == nil:
		case !hasRow && k.StockView:
			out = append(out, contradiction{
				check: CheckOffersTooFew, scope: at.Scope, cause: CauseNoStockRow,
				message: fmt.Sprintf("seckill.stock_evidence has no row for version %d: the shop may refuse every buyer", v.Number),
			})
		case known && o.TooFew(k.returns) > 0:
			c := offerContradiction(CheckOffersTooFew, at, o, o.TooFew(k.returns))
			c.cause = CauseShopHasMore
			c.message = fmt.Sprintf("the shop has %d units that Redis does not offer: its total is %d, and Redis has %d", c.lo, o.Total, o.Units)
			out = append(out, c)
		}
	}
	return out
}

func offerContradiction(check string, at *scopeReading, o counting.Offer, units int64) contradiction {
	return contradiction{
		check: check, scope: at.Scope, lo: units, hi: units,
		redis: map[string]any{"initial_of_all_buckets": o.Units, check: units},
		pg:    map[string]any{"total": o.Total, "sold": o.Sold, "active": o.Active},
	}
}

// leaveToReturns marks a contradiction that comes from a counter which the job `returns` looks after. That job opens
// the one task for it. A difference that it is about to book by itself is no drift, or every refund would call somebody.
func (k *skuReading) leaveToReturns(c *contradiction, v Version) {
	sold := k.Sold[v.Number]
	difference := sold.Counter.Sold - sold.Orders.Active
	if !k.returns || k.onSale(v) == nil || difference == v.Booked.Difference {
		return
	}
	c.ofReturns = true
	if k.repairs && counting.MayBookUnasked(difference, v.Booked.Difference, sold.Counter.Total) {
		c.severity, c.message = SeverityInfo, c.message+"; the job `returns` books that after returns.grace"
	}
}

// leaveEditsToRepair marks the few units of orders that staff have moved here, once a person has accepted that. With
// returns on they go unasked, as the unit of an order by staff does, and are drift only if that fails.
func (k *skuReading) leaveEditsToRepair(c *contradiction, o counting.Offer) {
	if units := o.TooManyAfterReturns(); k.returns && k.repairs && units <= -o.Accepted && counting.MayBookUnasked(units, 0, o.Total) {
		c.ofEdits, c.severity = true, SeverityInfo
		c.message += "; staff have moved these orders here, and a repair takes their units out of Redis"
	}
}

// Follower takes units out of Redis that the shop lacks. It counts again, obeys the mode and writes the audit trail
// itself.
type Follower interface {
	FollowDown(ctx context.Context, v reservation.VersionID) (taken int64, err error)
}

// follows reports whether the run repairs this finding by lowering Redis. If that fails, a person is asked.
func (p *repairer) follows(f Finding) bool {
	return p.options.Follower != nil && f.Check == CheckOffersTooMany && (f.ofEdits || f.Severity.Drift() && !p.options.OnlyEditsFollowed)
}

func (p *repairer) followShop(ctx context.Context, items []*item) {
	for _, i := range items {
		p.tried = true
		switch taken, err := p.options.Follower.FollowDown(ctx, i.finding.Scope.Reservation().VersionID()); {
		case err != nil:
			i.finding.failed(err.Error())
		case taken == 0:
			i.finding.skip("the finding has changed or is gone")
		default:
			i.finding.done(fmt.Sprintf("%d units are taken out of Redis", taken))
		}
	}
}
