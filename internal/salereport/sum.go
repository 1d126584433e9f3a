package salereport

import (
	"cmp"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/ledger"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// tally is figures that can still be added to others: percentiles cannot, so it has every wait.
type tally struct {
	Units   Units   `json:"units"`
	Buyers  Buyers  `json:"buyers"`
	Daemon  Daemon  `json:"daemon"`
	Sales   []Step  `json:"sales"`
	WaitsMS []int64 `json:"waits_ms"`
}

func (t *tally) counts() []*Count {
	u, b, d := &t.Units, &t.Buyers, &t.Daemon
	return []*Count{
		&u.Offered, &u.Added, &u.Withdrawn, &u.Sold, &u.HeldByCancelled, &u.HeldForWaiting, &u.Left, &u.Paid, &u.Unpaid, &u.SoldWithoutOrder,
		&b.Ordered, &b.Cancelled, &b.Refused, &b.Released, &b.Waiting, &b.Unexplained, &b.TurnedAway,
		&d.ResentOrdered, &d.Released, &d.Returned, &d.SoldAgain, &d.Repairs, &d.Decided, &d.Restored,
	}
}

func (t *tally) add(other tally) {
	more := other.counts()
	for i, n := range t.counts() {
		*n = sum(*n, *more[i])
	}
	t.Buyers.RefusedBy, t.Buyers.ReleasedBy = added(t.Buyers.RefusedBy, other.Buyers.RefusedBy), added(t.Buyers.ReleasedBy, other.Buyers.ReleasedBy)
	t.Sales, t.WaitsMS = append(t.Sales, other.Sales...), append(t.WaitsMS, other.WaitsMS...)
}

func added(to, more map[string]Count) map[string]Count {
	if to == nil {
		to = map[string]Count{}
	}
	for reason, n := range more {
		to[reason] += n
	}
	return to
}

// figures draws the sums and the remainder.
func (t *tally) figures() Figures {
	f := Figures{Units: t.Units, Buyers: t.Buyers, Daemon: t.Daemon, Sales: thinned(t.Sales)}
	u, b := &f.Units, &f.Buyers
	u.Unexplained = sum(u.Offered, u.Added, minus(sum(u.Withdrawn, u.Sold, u.HeldByCancelled, u.HeldForWaiting, u.Left)))
	b.Queued = sum(b.Ordered, b.Cancelled, b.Refused, b.Released, b.Waiting, b.Unexplained)
	f.Waits = Waits{Count(len(t.WaitsMS)), Unknown, Unknown, Unknown}
	if waits := slices.Sorted(slices.Values(t.WaitsMS)); len(waits) > 0 {
		percentile := func(p int) Count { return Count(waits[(len(waits)*p+99)/100-1]) } // the nearest rank
		f.Waits.MedianMS, f.Waits.P99MS, f.Waits.LongestMS = percentile(50), percentile(99), percentile(100)
	}
	return f
}

// mostSteps is enough for a picture.
const mostSteps = 100

// thinned sorts the steps, and joins neighbours. The sum up to each step that stays is exact.
func thinned(steps []Step) []Step {
	steps = slices.SortedFunc(slices.Values(steps), func(a, b Step) int { return a.At.Compare(b.At) })
	if len(steps) <= mostSteps {
		return append([]Step{}, steps...)
	}
	var total, pending int64
	for _, s := range steps {
		total += s.Orders
	}
	// A step stays once enough orders or enough time have passed, and so does the last one before a pause.
	const parts = mostSteps / 3
	long := steps[len(steps)-1].At.Sub(steps[0].At) / parts
	kept := []Step{steps[0]}
	for i := 1; i < len(steps); i++ {
		pending += steps[i].Orders
		if i+1 == len(steps) || pending > total/parts || steps[i+1].At.Sub(kept[len(kept)-1].At) > long {
			kept, pending = append(kept, Step{steps[i].At, pending}), 0
		}
	}
	return kept
}

// sum adds up the versions of a SKU.
func (s *skuReading) sum(decisions []pgstore.Decision, restores pgstore.Restores, counters map[reservation.VersionID]pgstore.ShopCounter) (SKU, tally) {
	sku := SKU{SKUID: s.versions[0].SKUID, Adjustments: s.listAdjustments(), Decisions: []Decision{}}
	total := tally{Daemon: Daemon{Repairs: Count(restores.HandedOver), Restored: Count(restores.All)}}
	neverTaken := map[int64]Count{} // by version: of the units that a roll gave it, those that nobody had reserved yet
	rolledInto := map[int64]ledger.Chain{}
	for _, v := range s.versions {
		c, b := v.counted, v.buckets[0]
		s.addStock(&c.Units, v, counters)
		carried, _ := s.adjusted(v, transfer.Carried)
		fresh := v.units() - carried
		if handedOn, rolled := neverTaken[v.Version]; rolled {
			fresh -= max(Count(b.Total)-handedOn, 0)
		}
		c.Daemon.SoldAgain = v.counted.soldBeyond(fresh)
		if next := s.numbered(b.Successor); b.Moved && next != nil {
			handedOver := Count(next.buckets[0].Total) + s.carriedFrom(v)
			surplus := s.followRolledRow(&c.Units, v, handedOver)
			c.handOver(handedOver)
			rolledInto[next.Version] = append(slices.Clone(rolledInto[v.Version]), c.facts())
			neverTaken[next.Version] = max(fresh+surplus-max(c.reservations(), 0), 0)
		} else if row, read := counters[v.VersionID]; read && v.ended() {
			v.dropObsoleteWithholding(&c.Units, row)
		}
		c.repay(rolledInto[v.Version])
		s.dropIfRetracted(&sku, v, &c)
		total.add(c.tally)
		sku.Verdict = worse(sku.Verdict, c.Reconciliation.Verdict)
		sku.Versions = append(sku.Versions, Version{
			Version: v.Version, StartsAt: b.StartsAt, EndsAt: b.EndsAt, SellsUntil: s.sellsUntil(v), Final: v.final(),
			Source: v.source, CountedAt: c.At, StoredAt: v.storedAt, InMotion: c.InMotion, Reconciliation: c.Reconciliation,
		})
	}
	if putBack := sum(total.Daemon.Released, total.Daemon.Returned); putBack == 0 || putBack > 0 && total.Daemon.SoldAgain > putBack {
		total.Daemon.SoldAgain = putBack
	}
	if !s.turnedAway {
		total.Buyers.TurnedAway = Unknown
	}
	for _, d := range decisions {
		if d.Action == "repaired" {
			total.Daemon.Repairs += Count(d.Count)
		} else if !pgstore.ClosedByDaemon(d.Actor) {
			d.Last = d.Last.UTC()
			total.Daemon.Decided += Count(d.Count)
			sku.Decisions = append(sku.Decisions, Decision(d))
		}
	}
	sku.Figures = total.figures()
	return sku, total
}

// addStock notes what a version had to sell. Units that came from another version are not added: they were offered there.
// Withheld units that were put back are neither added nor withdrawn.
func (s *skuReading) addStock(u *Units, v *version, counters map[reservation.VersionID]pgstore.ShopCounter) {
	carried, repaid := s.adjusted(v, transfer.Carried)
	putBack, withheld := s.adjusted(v, transfer.Withheld)
	putBack = min(putBack, withheld)
	added, withdrawn := v.adjustments()
	u.Offered, u.Added, u.Withdrawn = Count(v.buckets[0].Total)+carried-repaid, added-carried-putBack, withdrawn-repaid-putBack
	u.SoldWithoutOrder = withheld - putBack
	// With returns off nothing is withheld. Redis then follows the shop's row, whether its total fell or its counter rose.
	if row, followed := counters[v.VersionID]; followed {
		raised, lowered := s.adjusted(v, transfer.Followed)
		u.SoldWithoutOrder += max(min(Count(row.Sold)-u.Sold-u.SoldWithoutOrder, lowered-raised), 0)
	}
}

// adjusted sums a version's stock adjustments of one kind.
func (s *skuReading) adjusted(v *version, kind transfer.SupplyKind) (in, out Count) {
	for _, adjustment := range s.adjustments {
		if adjustment.Version == v.Version && adjustment.Kind == kind {
			in, out = in+Count(max(adjustment.Units, 0)), out+Count(max(-adjustment.Units, 0))
		}
	}
	return in, out
}

// followRolledRow corrects a rolled version's units by what its row in shop.stock has kept. A roll hands on the whole row, and
// so adds the surplus that it had beyond the sale. And nothing is put back after a roll, so only the row shows that a
// withheld unit has got its order, or was restocked.
func (s *skuReading) followRolledRow(u *Units, v *version, handedOver Count) (surplus Count) {
	i := slices.IndexFunc(s.kept, func(k pgstore.KeptUnits) bool { return k.Version == v.Version })
	if i < 0 {
		return 0
	}
	kept := Count(s.kept[i].Units)
	surplus = max(kept+handedOver-u.SoldWithoutOrder-v.units(), 0)
	back := max(u.SoldWithoutOrder-max(kept-u.Sold, 0), 0)
	u.Added, u.Withdrawn, u.SoldWithoutOrder = u.Added+surplus, u.Withdrawn-back, u.SoldWithoutOrder-back
	return surplus
}

// dropObsoleteWithholding corrects an ended version whose shop counted units as sold before it wrote their orders. The
// withdrawal found no available unit, and nothing reverts it after the end, so those units would be counted twice.
func (v *version) dropObsoleteWithholding(u *Units, row pgstore.ShopCounter) {
	countedTwice := u.Sold + max(u.HeldByCancelled, 0) - (u.Offered + u.Added - u.Withdrawn)
	if v.whole() {
		countedTwice = min(countedTwice, -v.notInRedis())
	}
	stillWithoutOrder := max(Count(row.Sold)-u.Sold, 0)
	obsolete := max(min(countedTwice, u.SoldWithoutOrder-stillWithoutOrder), 0)
	u.Withdrawn -= obsolete
	u.SoldWithoutOrder -= obsolete
}

// carriedFrom counts the units that went from a rolled version to later ones after the roll.
func (s *skuReading) carriedFrom(v *version) (units Count) {
	for _, adjustment := range s.adjustments {
		if adjustment.Kind == transfer.Carried && adjustment.From == v.Version {
			units += Count(adjustment.Units)
		}
	}
	return units
}

// listAdjustments does not say how much an operator's withdrawal got if the sum shows that it got less than it asked for, and
// the journal, which knew how much, is purged.
func (s *skuReading) listAdjustments() []Adjustment {
	unlisted := map[int64]Count{}
	for _, v := range s.versions {
		_, unlisted[v.Version] = v.adjustments()
	}
	for _, adjustment := range s.adjustments {
		unlisted[adjustment.Version] -= Count(max(-adjustment.Units, 0))
	}
	list := []Adjustment{}
	for _, adjustment := range s.adjustments {
		units := Count(adjustment.Units)
		if units < 0 && adjustment.Kind == "" && unlisted[adjustment.Version] != 0 {
			units = Unknown
		}
		if units != 0 {
			list = append(list, Adjustment{adjustment.Version, cmp.Or(string(adjustment.Kind), "supply"), units, adjustment.Actor, adjustment.Reason, adjustment.At.UTC()})
		}
	}
	return list
}

// sellsUntil is the version's end, unless it was closed or replaced before. The registry has no time of a close, but a
// bucket was closed by its last change at the latest.
func (s *skuReading) sellsUntil(v *version) time.Time {
	first := v.buckets[0]
	stops := []time.Time{first.EndsAt}
	if !slices.ContainsFunc(v.buckets, func(b pgstore.RegisteredScope) bool { return b.State != reservation.ScopeClosed }) {
		stops = append(stops, s.history.closedAt(v))
	}
	for _, later := range s.versions {
		if since := later.buckets[0].CurrentSince; later.Version > v.Version && !since.IsZero() {
			stops = append(stops, since)
		}
	}
	return slices.MaxFunc([]time.Time{first.StartsAt, slices.MinFunc(stops, time.Time.Compare)}, time.Time.Compare)
}

// facts describes a rolled version to the ledger.
func (c *counted) facts() ledger.Version {
	u := c.Units
	return ledger.Version{Kept: int64(u.Offered + u.Added - u.Withdrawn), Active: int64(max(u.Sold, 0)), Cancelled: int64(max(c.Buyers.Cancelled, u.HeldByCancelled, 0))}
}

// repay takes the units that late payments of the rolled versions have used out of what the last version has left. The
// daemon withdraws them only while that version is on sale.
func (c *counted) repay(rolled ledger.Chain) {
	if left := int64(c.Units.Left); left > 0 {
		c.Units.Left -= Count(ledger.Sum(append(rolled, ledger.Version{Units: left}).Repayments(left, 0)))
	}
}

// handOver takes out of a rolled version the units that later versions got. They were offered only once.
//
// The old version's Redis goes on showing them, as available or as held. So it keeps only what was neither sold nor
// handed over, and its cancelled orders can hold no more than that. The units of the others were put back on sale.
func (c *counted) handOver(units Count) {
	u := &c.Units
	u.Offered -= units
	u.Left, u.HeldForWaiting = 0, 0
	if stayed := Count(c.facts().Leftover()); u.HeldByCancelled != Unknown || stayed == 0 {
		u.HeldByCancelled = min(max(u.HeldByCancelled, 0), stayed)
	}
	c.Daemon.Returned = max(c.Daemon.Returned, sum(c.Buyers.Cancelled, minus(u.HeldByCancelled)))
}

var worstFirst = []reconcile.Verdict{reconcile.VerdictIncomplete, reconcile.VerdictDrift, NotCompared, reconcile.VerdictConsistent, ""}

func worse(a, b reconcile.Verdict) reconcile.Verdict {
	return worstFirst[max(min(slices.Index(worstFirst, a), slices.Index(worstFirst, b)), 0)]
}
