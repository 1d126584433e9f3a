package reconcile

import (
	"context"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// The causes of [CheckOffersTooMany].
const (
	CauseShopHasFewer = "shop_has_fewer"
	CauseNoStockRow   = "no_stock_row"
)

// causeNegativeFree is its cause for a stock view that shows fewer than 0 free units.
const causeNegativeFree = "negative_free"

// onSale returns the first bucket of a version that was counted in this round, if somebody can still buy the version.
func (k *skuReading) onSale(v stockcount.Version) *scopeReading {
	at := k.first(v.Number)
	if at == nil || !v.EndsAt.IsZero() && at.NowMS >= v.EndsAt.UnixMilli() {
		return nil
	}
	// A roll's pause ends the version. A roll that was interrupted before its pause leaves the version selling.
	sells := func(b reservation.Bucket) bool {
		return b.State == reservation.ScopeActive || b.State == reservation.ScopePaused && v.Successor == 0
	}
	if !slices.ContainsFunc(v.Buckets, sells) {
		return nil
	}
	return at
}

// tooManyOffered finds versions in which buyers will be queued and then refused.
func tooManyOffered(k *skuReading) (out []contradiction) {
	for _, v := range k.SKU.Versions {
		at := k.onSale(v)
		o := k.Offer(v, k.total(v), k.books[v.Number])

		switch {
		case at == nil:
		case o.LacksRow && o.Offered() > 0: // a view that groups the free units has no row once they are sold
			out = append(out, contradiction{
				check: CheckOffersTooMany, scope: at.Scope, cause: CauseNoStockRow, severity: SeverityWarning,
				message: fmt.Sprintf("seckill.stock_evidence has no row for version %d: the shop may refuse every buyer", v.Number),
			})
		case o.Row == nil, o.Unread != nil, o.Unplaced > 0:
		case o.Gap() < 0:
			out = append(out, k.shortage(at, o))
		case o.Row.HasFree && o.Row.Free < 0:
			out = append(out, negativeFree(at, o))
		}
	}
	return out
}

// shortage needs a task only if the daemon will not withhold the units. It is no drift if this run withholds them.
func (k *skuReading) shortage(at *scopeReading, o stockcount.Offer) contradiction {
	lacking := -o.Gap()
	c := offerContradiction(at, o, lacking)
	c.cause = CauseShopHasFewer
	c.message = fmt.Sprintf("Redis offers %d units that the shop lacks: %s", lacking, describeStock(o))
	switch {
	case o.Offered() <= o.Free()-o.Lost:
		c.message = fmt.Sprintf("Redis offers %d units beyond the quota of %d, which has %d active orders", lacking, o.Quota, o.Standing())
	case o.Lost > 0:
		c.message += fmt.Sprintf("; %d of its free units are kept for orders that PostgreSQL has lost", o.Lost)
	}

	if o.Unknown > 0 || !o.MayWithhold(lacking, k.followsDown) {
		return c
	}

	c.noTask = k.followsDown || k.withholds
	if k.withholds {
		c.unasked = true
		c.severity = SeverityInfo
		c.message += "; a repair withholds them"
	}
	return c
}

func describeStock(o stockcount.Offer) string {
	if o.Row.HasFree {
		return texts.FreeStock(o.Free(), o.Offered())
	}

	note := fmt.Sprintf("its total is %d, and %d are sold", o.Row.Total, o.Row.Sold)
	if o.Row.Sold < o.Standing() {
		note += fmt.Sprintf("; its %d active orders count instead, which is wrong if shipping lowers both numbers", o.Standing())
	}
	if o.Overdraft > 0 {
		note += fmt.Sprintf("; the rows of other versions have sold %d units beyond their totals", o.Overdraft)
	}
	return note
}

// negativeFree warns of an overdrawn row. Another channel may have done that, so it is no oversale of this sale.
func negativeFree(at *scopeReading, o stockcount.Offer) contradiction {
	c := offerContradiction(at, o, 0)
	c.cause = causeNegativeFree
	c.severity = SeverityWarning
	c.message = fmt.Sprintf("your table has %d free, which counts as 0: the shop may have more orders than goods", o.Row.Free)
	return c
}

func offerContradiction(at *scopeReading, o stockcount.Offer, units int64) contradiction {
	return contradiction{
		check: CheckOffersTooMany, scope: at.Scope, lo: units, hi: units,
		redis: map[string]any{"initial_of_all_buckets": o.Units(), CheckOffersTooMany: units},
		pg:    o.Evidence(),
	}
}

// Follower takes units out of Redis that the shop lacks. It counts again, obeys the mode and writes the audit trail
// itself.
type Follower interface {
	FollowDown(ctx context.Context, v reservation.VersionID) (taken int64, err error)
}

// follows reports whether the run repairs this finding by withholding units.
func (p *repairer) follows(f Finding) bool { return p.options.Follower != nil && f.unasked }

// takeWithholding records the repair of a shortage that is still there. Regular orders renew it at once, which is no fault.
// But if the units could not be withheld, no later repair would do better, and an operator is asked.
func (f *Finding) takeWithholding(repair Repair) {
	if repair.State == RepairStateFailed {
		f.Repair = repair
		f.Severity = SeverityError
		f.noTask = false
	}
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
