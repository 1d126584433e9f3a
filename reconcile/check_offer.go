package reconcile

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// The causes of [CheckOffersTooMany] and [CheckOffersTooFew].
const (
	CauseShopHasFewer = "shop_has_fewer"
	CauseShopHasMore  = "shop_has_more"
	CauseNoStockRow   = "no_stock_row"
	CauseFreeAgain    = "followed_units_free"
)

// causePaidAfterRoll is the cause of [CheckOffersTooMany] for units that orders of a rolled version have taken.
const causePaidAfterRoll = "paid_after_roll"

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

// offerOf returns the offer of a version on sale, and the bucket that its findings name. That is nil unless all
// buckets and orders were counted.
func (k *skuReading) offerOf(v stockcount.Version) (stockcount.Offer, *scopeReading) {
	o := k.Offer(v, k.total(v), k.books[v.Number])
	if o.Unread != nil || o.Unplaced > 0 {
		return o, nil
	}
	return o, k.onSale(v)
}

// tooManyOffered finds versions in which buyers will be queued and then refused.
func tooManyOffered(k *skuReading) (out []contradiction) {
	for _, v := range k.SKU.Versions {
		o, at := k.offerOf(v)
		if at == nil {
			continue
		}

		// Units that cancelled orders hold are not on sale, and reselling writes them off before it returns them.
		unasked := o.Plan(k.returns, ledger.Permission{Returning: o.Holding})
		unasked.Followed -= min(unasked.WrittenOff, 0)
		if unasked.Lacks() == 0 {
			out = slices.Concat(out, hiddenPayments(at, o), negativeFree(at, o))
			continue
		}
		c := offerContradiction(CheckOffersTooMany, at, o, unasked.Lacks())
		c.cause = CauseShopHasFewer
		c.message = fmt.Sprintf("Redis offers %d units that the shop lacks: ", c.lo) + k.rowNote(v, o, totalAndSold(o)+overdraftNote(o))
		if o.HasRow && o.Difference() < 0 {
			c.message += fmt.Sprintf("; its %d active orders count instead, which is wrong if shipping lowers both numbers", o.Active)
		}
		if unasked.Doubtful > 0 {
			c.message += fmt.Sprintf("; late payments of an earlier version may have used another %d: see `reconciler status`", unasked.Doubtful)
		}
		if v.Booked.Withheld < 0 {
			c.message = fmt.Sprintf("Redis offers %d units too many: an earlier release has put back %d more than it had withheld", c.lo, -v.Booked.Withheld)
		}
		if unasked.Repaid() == unasked.Lacks() {
			c.cause = causePaidAfterRoll
			c.message = fmt.Sprintf("Redis offers %d units that orders of an earlier version have taken, which were paid after its roll", c.lo)
			c.pg = map[string]any{"active": o.Chain.Active(), "allocated": o.Chain.Stock()}
		}
		switch {
		case unasked.TooMany == 0 && k.follows && o.Unknown == 0:
			c.unasked, c.severity, c.message = true, SeverityInfo, c.message+"; a repair withholds them"
		case unasked.Repaid() > 0:
		case o.Plan(k.returns, ledger.Permission{Book: true, Returning: o.Holding}).TooMany == 0:
			k.leaveToReselling(&c, v)
		}
		out = append(out, c)
	}
	return out
}

// negativeFree warns of an overdrawn row. Another channel may have done that, so it is no oversale of this sale.
func negativeFree(at *scopeReading, o stockcount.Offer) []contradiction {
	row := o.WholeRow()
	if !row.FreeOnly || row.Free() >= 0 {
		return nil
	}

	c := offerContradiction(CheckOffersTooMany, at, o, 0)
	c.cause = causeNegativeFree
	c.severity = SeverityWarning
	c.message = fmt.Sprintf("your table has %d free, which counts as 0: the shop may have more orders than goods", row.Free())

	return []contradiction{c}
}

// hiddenPayments asks for a count where neither a row nor the orders can show a late payment.
func hiddenPayments(at *scopeReading, o stockcount.Offer) []contradiction {
	units := o.Chain.HiddenPayments()
	if units == 0 {
		return nil
	}

	c := offerContradiction(CheckOffersTooMany, at, o, units)
	c.cause = causePaidAfterRoll
	c.severity = SeverityInfo
	c.message = fmt.Sprintf("%d orders of earlier versions have given up their units and no longer show as cancelled, and the stock view lacks those versions: "+
		"if their orders are archived, that can hide late payments, so count the goods and `scope supply --withdraw` any that are missing", units)
	return []contradiction{c}
}

// tooFewOffered finds units of the shop that nobody can buy, and versions that the shop does not know.
func tooFewOffered(k *skuReading) (out []contradiction) {
	for _, v := range k.SKU.Versions {
		o, at := k.offerOf(v)
		unasked, followed := o.Plan(k.returns, ledger.Permission{}), o.Plan(k.returns, ledger.Permission{Grant: true})
		taken, more := unasked.TooFew, followed.Unoffered(unasked)
		switch {
		case o.LacksRow && o.Offered() == 0: // a view that groups the free units has no row once they are sold
		case o.LacksRow && k.onSale(v) != nil:
			out = append(out, contradiction{
				check: CheckOffersTooFew, scope: k.onSale(v).Scope, cause: CauseNoStockRow,
				message: fmt.Sprintf("seckill.stock_evidence has no row for version %d: the shop may refuse every buyer", v.Number),
			})
		case at == nil:
		case taken > 0:
			c := offerContradiction(CheckOffersTooFew, at, o, taken)
			c.cause = CauseFreeAgain
			c.message = fmt.Sprintf("%d units were taken off sale to follow the shop, which has them free again: ", taken) + k.rowNote(v, o, totalAndSold(o))
			out = append(out, c)
		case more > 0:
			c := offerContradiction(CheckOffersTooFew, at, o, more)
			c.cause = CauseShopHasMore
			totals := fmt.Sprintf("its total is %d, and Redis has %d", o.Total, o.Units) + overdraftNote(o)
			c.message = fmt.Sprintf("the shop has %d units that Redis does not offer: ", more) + k.rowNote(v, o, totals)
			if units := o.Chain.InNoRow(); units > 0 {
				c.message += ". Another " + inNoRowAdvice(units)
			}
			out = append(out, c)
		default:
			out = append(out, unitsToCount(at, o, followed.Doubtful)...)
		}
	}
	return out
}

// unitsToCount names the units that only a count of the goods can prove.
func unitsToCount(at *scopeReading, o stockcount.Offer, doubtful int64) []contradiction {
	inNoRow := o.Chain.InNoRow()
	var unproven int64
	for _, carry := range o.Chain.Carries() {
		unproven += carry.Unproven
	}

	c := offerContradiction(CheckOffersTooFew, at, o, doubtful+unproven+inNoRow)
	if c.lo == 0 {
		return nil
	}

	var advice []string
	if doubtful > 0 {
		advice = append(advice, fmt.Sprintf("%[1]d free units of the shop's row stay off sale, because late payments of an earlier version may have used them: count the goods; "+
			"if they are in stock, run `scope supply --add %[1]d` with a new --reason (in shop.stock, lower the row's total by %[1]d first); otherwise only lower the total", doubtful))
	}
	if unproven > 0 {
		advice = append(advice, fmt.Sprintf("%d free units in the rows of earlier versions stay off sale, because no cancelled order explains them: "+
			"count the goods, and follow `reconciler status`", unproven))
	}
	if inNoRow > 0 {
		advice = append(advice, inNoRowAdvice(inNoRow))
	}

	c.cause = CauseShopHasMore
	c.severity = SeverityInfo
	c.message = strings.Join(advice, ". ")
	return []contradiction{c}
}

func inNoRowAdvice(units int64) string {
	return fmt.Sprintf("%[1]d units of cancelled orders of earlier versions are in no row of the stock view: count the goods; "+
		"only if they are in stock besides those on sale and those that the rows show, raise this version's total by %[1]d and run `scope supply --add %[1]d` with a new --reason", units)
}

// rowNote describes the shop's row by its counter, or by its free units if the sale has no counter of its own.
func (k *skuReading) rowNote(v stockcount.Version, o stockcount.Offer, byCounter string) string {
	if !o.Chain.ShowsFree() && !o.CountsEarlierRounds() {
		return byCounter + k.wholeRowNote(v.Number)
	}

	note := texts.FreeStock(o.WholeRow().Free(), o.Offered())
	if k.returns && o.Holding > 0 {
		note += fmt.Sprintf(", with another %d waiting to be resold", o.Holding)
	}

	return note
}

func totalAndSold(o stockcount.Offer) string {
	return fmt.Sprintf("its total is %d, and %d are sold", o.Total, o.Sold)
}

// overdraftNote explains why the shop has fewer units than the version's own row shows.
func overdraftNote(o stockcount.Offer) string {
	if units := o.Chain.Overdraft(); units > 0 {
		return fmt.Sprintf("; the rows of earlier versions have sold %d units beyond their totals", units)
	}
	return ""
}

func offerContradiction(check string, at *scopeReading, o stockcount.Offer, units int64) contradiction {
	return contradiction{
		check: check, scope: at.Scope, lo: units, hi: units,
		redis: map[string]any{"initial_of_all_buckets": o.Units, check: units},
		pg:    o.Evidence(),
	}
}

// leaveToReselling marks a contradiction that comes from a counter which the job `returns` looks after. That job opens
// the one task for it. A difference that it is about to book by itself is no drift, or every refund would notify somebody.
func (k *skuReading) leaveToReselling(c *contradiction, v stockcount.Version) {
	sold := k.Sold[v.Number]
	difference := sold.Counter.Sold - sold.Orders.Active
	if !k.returns || k.onSale(v) == nil || difference == v.Booked.Difference || sold.Orders.Unknown > 0 {
		return
	}
	c.noTask = true
	if k.repairs && ledger.MayCorrectAutomatically(difference, v.Booked.Difference, sold.Counter.Total) {
		c.severity, c.message = SeverityInfo, c.message+"; the job `returns` books that after returns.grace"
	}
}

// Follower takes units out of Redis that the shop lacks. It counts again, obeys the mode and writes the audit trail
// itself.
type Follower interface {
	FollowDown(ctx context.Context, v reservation.VersionID) (taken int64, err error)
}

// follows reports whether the run repairs this finding by lowering Redis. If that fails, an operator is asked.
func (p *repairer) follows(f Finding) bool {
	return p.options.Follower != nil && f.Check == CheckOffersTooMany && (f.unasked || f.Severity.Drift() && !p.options.OnlyEditsFollowed)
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
