package salereport

import (
	"cmp"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/report/figures"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// tally is figures that can still be added to others: percentiles cannot, so it has every wait.
type tally struct {
	Units   figures.Units  `json:"units"`
	Buyers  figures.Buyers `json:"buyers"`
	Daemon  Daemon         `json:"daemon"`
	Sales   []Step         `json:"sales"`
	WaitsMS []int64        `json:"waits_ms"`
}

func (d *Daemon) parts() []*figures.Count {
	return []*figures.Count{&d.ResentOrdered, &d.Released, &d.Returned, &d.SoldAgain, &d.Repairs, &d.Decided, &d.Restored}
}

func (t *tally) add(other tally) {
	t.Units.Add(other.Units)
	t.Buyers.Add(other.Buyers)
	more := other.Daemon.parts()
	for i, n := range t.Daemon.parts() {
		*n = figures.Sum(*n, *more[i])
	}
	t.Sales, t.WaitsMS = append(t.Sales, other.Sales...), append(t.WaitsMS, other.WaitsMS...)
}

// figures thins the steps, and works out the percentiles.
func (t *tally) figures() Figures {
	f := Figures{Units: t.Units, Buyers: t.Buyers, Daemon: t.Daemon, Sales: thinned(t.Sales)}
	f.Waits = Waits{figures.Count(len(t.WaitsMS)), figures.Unknown, figures.Unknown, figures.Unknown}
	if waits := slices.Sorted(slices.Values(t.WaitsMS)); len(waits) > 0 {
		percentile := func(p int) figures.Count { return figures.Count(waits[(len(waits)*p+99)/100-1]) } // the nearest rank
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
func (s *skuReading) sum(decisions []pgstore.Decision, restores pgstore.Restores) (SKU, tally) {
	sku := SKU{SKUID: s.versions[0].SKUID, Adjustments: s.listAdjustments(), Decisions: []Decision{}}
	total := tally{Daemon: Daemon{Repairs: figures.Count(restores.HandedOver), Restored: figures.Count(restores.All)}}
	neverTaken := map[int64]figures.Count{} // by version: of the units that a roll gave it, those that nobody had reserved yet
	var rounds []*round
	for i, share := range figures.Join(s.stock, s.counts()) {
		v := s.versions[i]
		c, b := v.counted, v.buckets[0]
		c.Units = share.Units
		fresh := v.units() - share.Carried
		if handedOn, rolled := neverTaken[v.Version]; rolled {
			fresh -= max(figures.Count(b.Total)-handedOn, 0)
		}
		c.Daemon.SoldAgain = v.counted.soldBeyond(fresh)
		if share.Rolled { // the units of its cancelled orders have gone back on sale, except for those still held
			c.Daemon.Returned = max(c.Daemon.Returned, c.Buyers.Cancelled.Minus(c.Units.HeldByCancelled))
			s.listHandedOver(&sku, v, share)
			taken := max(c.reservations(), 0)
			neverTaken[b.Successor] = max(fresh+share.Surplus+share.PassedOn-taken, 0)
		}
		if s.isDropped(v, &c) {
			drop(&sku, v, &c)
		} else {
			rounds = addToRound(rounds, v, c.tally, share.Delivered)
		}
		total.add(c.tally)
		sku.Verdict = worse(sku.Verdict, c.Reconciliation.Verdict)
		sku.Versions = append(sku.Versions, Version{
			Version: v.Version, StartsAt: b.StartsAt, EndsAt: b.EndsAt, SellsUntil: s.sellsUntil(v), Final: v.final(),
			Source: v.source, CountedAt: c.At, StoredAt: v.storedAt, InMotion: c.InMotion, Reconciliation: c.Reconciliation,
		})
	}
	total.Units.Add(s.endReplacedRounds(&sku, rounds))
	total.Units.Add(paidBeyondQuota(rounds))
	if putBack := figures.Sum(total.Daemon.Released, total.Daemon.Returned); putBack == 0 || putBack > 0 && total.Daemon.SoldAgain > putBack {
		total.Daemon.SoldAgain = putBack
	}
	if !s.turnedAway {
		total.Buyers.TurnedAway = figures.Unknown
	}
	for _, d := range decisions {
		if d.Action == "repaired" {
			total.Daemon.Repairs += figures.Count(d.Count)
		} else if !pgstore.ClosedByDaemon(d.Actor) {
			d.Last = d.Last.UTC()
			sku.Decisions = append(sku.Decisions, Decision(d))
		}
	}
	sku.Figures = total.figures()
	return sku, total
}

// countDecisions counts one decision for each command, however many tasks, reservations and SKUs it has covered.
// The rebuild of a drained version is no part of the sale, so such a SKU counts only the decisions that it lists.
func (a *Report) countDecisions(readings []*skuReading) {
	decisions, known := a.Timeline.Decisions()
	counted := make([]bool, len(decisions))

	for i := range a.SKUs {
		sku := &a.SKUs[i]
		frozen := len(readings[i].audited().Before) > 0

		for n, e := range decisions {
			listed := slices.ContainsFunc(sku.Decisions, func(d Decision) bool { return d.Actor == e.Actor && !d.Last.Before(e.At) })
			if slices.Contains(e.SKUs, sku.SKUID) && (listed || !frozen) {
				sku.Daemon.Decided++
				counted[n] = true
			}
		}

		if !known {
			sku.Daemon.Decided = figures.Unknown
		}
	}

	for n, e := range decisions {
		if counted[n] || len(e.SKUs) == 0 {
			a.Total.Daemon.Decided++
		}
	}

	if !known {
		a.Total.Daemon.Decided = figures.Unknown
	}
}

// listHandedOver lists what a rolled version no longer counts, so that the adjustments add up to the SKU's figures.
func (s *skuReading) listHandedOver(sku *SKU, v *version, share figures.Share) {
	rolledAt := s.sellsUntil(v).UTC()

	if share.PassedOn > 0 {
		sku.Adjustments = append(sku.Adjustments, Adjustment{
			Version: v.Version, Kind: string(transfer.Withheld), Units: share.PassedOn, Last: rolledAt, Reason: "the roll has passed these units on",
		})
	}
	if share.Resold > 0 {
		sku.Adjustments = append(sku.Adjustments, Adjustment{Version: v.Version, Kind: kindReplaced, Units: -share.Resold, Last: rolledAt})
	}
}

// counts returns what was counted of each version.
func (s *skuReading) counts() []figures.Counted {
	counts := make([]figures.Counted, len(s.versions))
	for i, v := range s.versions {
		counts[i] = figures.Counted{Buckets: v.buckets, Units: v.counted.Units, Cancelled: v.counted.Buyers.Cancelled}
	}
	return counts
}

// listAdjustments does not say how much an operator's withdrawal got if the sum shows that it got less than it asked for, and
// the journal, which knew how much, is purged.
func (s *skuReading) listAdjustments() []Adjustment {
	unlisted := map[int64]figures.Count{}
	for _, b := range s.stock.Scopes {
		unlisted[b.Scope.Version] += figures.Count(b.Withdrawn)
	}
	for _, adjustment := range s.stock.Adjustments {
		if !adjustment.OfLevel {
			unlisted[adjustment.Version] -= figures.Count(max(-adjustment.Units, 0))
		}
	}
	list := []Adjustment{}
	for _, adjustment := range s.stock.Adjustments {
		units := figures.Count(adjustment.Units)
		if units < 0 && adjustment.Kind == "" && unlisted[adjustment.Version] != 0 {
			units = figures.Unknown
		}
		if units != 0 {
			list = append(list, Adjustment{adjustment.Version, cmp.Or(string(adjustment.Kind), "supply"), units, adjustment.Actor, adjustment.Reason, adjustment.At.UTC()})
		}
	}

	for _, v := range s.versions {
		list = append(list, s.unauditedLevel(v)...)
	}
	return list
}

// unauditedLevel lists the change of a version's withheld units that has no audit entry of its own, so that the adjustments add
// up to the SKU's figures. That is the last minute's, and the units that a withdrawal has taken.
func (s *skuReading) unauditedLevel(v *version) []Adjustment {
	rest := Adjustment{Version: v.Version, Kind: string(transfer.Withheld), Units: -figures.Count(v.buckets[0].Level), Reason: "withdrawn, or changed within the last minute"}

	for _, adjustment := range s.stock.Adjustments {
		if adjustment.Version != v.Version {
			continue
		}

		rest.Last = adjustment.At.UTC()
		if adjustment.OfLevel {
			rest.Units -= figures.Count(adjustment.Units)
		}
	}

	if rest.Units == 0 {
		return nil
	}
	return []Adjustment{rest}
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

var worstFirst = []reconcile.Verdict{reconcile.VerdictIncomplete, reconcile.VerdictDrift, NotCompared, reconcile.VerdictConsistent, ""}

func worse(a, b reconcile.Verdict) reconcile.Verdict {
	return worstFirst[max(min(slices.Index(worstFirst, a), slices.Index(worstFirst, b)), 0)]
}
