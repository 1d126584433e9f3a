package inspect

import (
	"context"
	"slices"

	"github.com/seckill/reconciler/internal/report/figures"
	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reservation"
)

// maxRoundNotices bounds the notices of each kind about replaced rounds.
const maxRoundNotices = 5

// skuRounds is a SKU that was put on sale more than once.
type skuRounds struct {
	buckets   []pgstore.RegisteredScope
	available map[int64]int64 // by version

	previous, current reservation.VersionID // the last versions of its two newest rounds
	mayBePaidLate     bool                  // an earlier version has resold or passed on units
	lostEarlier       bool                  // Redis has lost an earlier round

	rounds   ledger.Rounds // once they are counted
	withdrew bool          // an operator has withdrawn units from the current round
}

// HasLaterRound reports whether a version follows one of its SKU that was not rolled. The scopes are in the registry's order.
func HasLaterRound(scopes []pgstore.RegisteredScope) bool {
	for i := 1; i < len(scopes); i++ {
		before := scopes[i-1]
		next := scopes[i].Scope

		sameSKU := before.Scope.ActivityID == next.ActivityID && before.Scope.SKUID == next.SKUID
		if sameSKU && before.Scope.Version != next.Version && before.Successor == 0 {
			return true
		}
	}

	return false
}

// skusWithRounds leaves out those with an unreadable bucket, which the status summary reports.
func skusWithRounds(from Sources) (skus []skuRounds) {
	if len(from.Snapshots) != len(from.Scopes) {
		return nil
	}

	snapshots := from.Snapshots
	for _, stock := range pgstore.StocksOf(from.Scopes) {
		buckets := stock.Scopes
		k := skuRounds{buckets: buckets, available: map[int64]int64{}, current: buckets[len(buckets)-1].Scope.VersionID()}

		readable := true
		for i, b := range buckets {
			readable = readable && snapshots[i].Err == nil
			k.addBucket(b, snapshots[i])
		}
		snapshots = snapshots[len(buckets):]

		if readable && HasLaterRound(buckets) {
			skus = append(skus, k)
		}
	}

	return skus
}

func (k *skuRounds) addBucket(b pgstore.RegisteredScope, inRedis redisstore.Snapshot) {
	k.available[b.Scope.Version] += max(inRedis.Available, 0)
	if b.Scope.Version == k.current.Version {
		return
	}

	k.mayBePaidLate = k.mayBePaidLate || b.Moved || inRedis.ReturnedTotal > 0
	if b.Successor == 0 {
		k.previous = b.Scope.VersionID()
		k.lostEarlier = k.lostEarlier || !inRedis.Configured()
	}
}

// readRounds returns the SKUs whose replaced rounds may need a notice.
func readRounds(ctx context.Context, from Sources) ([]skuRounds, error) {
	skus := skusWithRounds(from)
	if len(skus) == 0 {
		return nil, nil
	}

	current := make([]reservation.VersionID, len(skus))
	for i, k := range skus {
		current[i] = k.current
	}

	rows, err := from.Postgres.ShopCounters(ctx, current)
	if err != nil {
		return nil, err
	}

	var toCount []reservation.VersionID
	for _, k := range skus {
		row := rows[k.current]
		mayHaveSurplus := k.onSale() && row.Total-row.Sold > k.available[k.current.Version]
		if mayHaveSurplus || (row.FreeOnly && k.mayBePaidLate) {
			toCount = append(toCount, k.previous)
		}
	}

	counted, err := roundsOf(ctx, from, toCount, rows)
	if err != nil {
		return nil, err
	}

	for i := range skus {
		skus[i].rounds = counted[skus[i].previous]
	}

	// A round may have begun since the scopes were read.
	skus = slices.DeleteFunc(skus, func(k skuRounds) bool {
		return k.rounds == nil || k.rounds.Current().Last().Number != k.current.Version
	})
	if err := completeRounds(ctx, from.Postgres, skus); err != nil {
		return nil, err
	}

	return skus, nil
}

// completeRounds tells each round its available units and its operators' stock adjustments.
func completeRounds(ctx context.Context, store *pgstore.Store, skus []skuRounds) error {
	var buckets []pgstore.RegisteredScope
	for _, k := range skus {
		buckets = append(buckets, k.buckets...)
	}

	stocks, err := store.StockOfScopes(ctx, buckets)
	if err != nil {
		return err
	}

	for i, k := range skus {
		for j := range k.rounds {
			round := &k.rounds[j]
			round.Available = k.available[round.Last().Number]
			round.Added, _ = byOperators(*round, stocks[i].Adjustments)
		}

		_, withdrawn := byOperators(k.rounds.Current(), stocks[i].Adjustments)
		skus[i].withdrew = withdrawn > 0
	}

	return nil
}

// byOperators adds up the units that operators have added to a round, also with `--follow`, and those that they have withdrawn.
func byOperators(round ledger.Round, adjustments []pgstore.Adjustment) (added, withdrawn int64) {
	var followed int64
	for _, a := range adjustments {
		switch {
		case round.Find(a.Version) == nil, a.Kind == transfer.Withheld, a.Kind == transfer.Carried:
		case a.Kind == transfer.Followed:
			followed += a.Units
		case a.Units > 0:
			added += a.Units
		default:
			withdrawn -= a.Units
		}
	}

	return added + max(followed, 0), withdrawn
}

func (k *skuRounds) currentBuckets() []pgstore.RegisteredScope {
	versions := pgstore.SplitScopes(k.buckets, reservation.Scope.VersionID)

	return versions[len(versions)-1]
}

// onSale reports whether stock can be added to the current round.
func (k *skuRounds) onSale() bool {
	buckets := k.currentBuckets()

	return !figures.Ended(buckets) && buckets[0].State != reservation.ScopePrepared && buckets[0].Successor == 0
}

// serial is like that of a [pgstore.Doubt].
func (k *skuRounds) serial() int64 {
	serial := int64(1)
	for _, b := range k.currentBuckets() {
		serial += b.Added
	}

	return serial
}

// uncheckedPayments counts the orders beyond the replaced rounds' units, if only a view of the free units vouches for them.
func (k *skuRounds) uncheckedPayments() (orders int64) {
	if !k.rounds.Row().FreeOnly || k.rounds.Covering(k.previous.Version) == nil {
		return 0
	}

	for _, round := range k.rounds.Replaced() {
		orders += max(-round.Room(), 0)
	}

	return orders
}

// addRoundNotices names the cancellations and late payments of replaced rounds. A healthy shop has both, so they change no level.
func (f *facts) addRoundNotices(h *StatusSummary) {
	var cancellations, payments []texts.Text
	var offSale int64
	var anyLost bool

	for _, k := range f.Rolled.rounds {
		if !f.covers(k.current) && !f.covers(k.previous) {
			continue
		}

		if units := k.rounds.CancelledOffSale(); units > 0 && k.onSale() {
			what := sentence(in(unitsOffSale(units, k.lostEarlier), k.current))
			step := texts.Say("rounds.cancelled_step", "flags", texts.VersionFlags(k.current), "units", units, "serial", k.serial())
			if k.withdrew {
				step = texts.Sentences(texts.Say("rounds.cancelled_withdrawn"), step)
			}

			cancellations = append(cancellations, texts.Sentences(what, step))
			offSale += units
			anyLost = anyLost || k.lostEarlier
		}

		if orders := k.uncheckedPayments(); orders > 0 {
			what := sentence(in(texts.Say("rounds.paid_late", "n", orders), k.current))
			payments = append(payments, texts.Sentences(what, texts.Say("rounds.paid_late_step", "free", k.rounds.Row().Free())))
		}
	}

	h.AllNotices = slices.Concat(h.Notices, cancellations, payments)
	h.Notices = slices.Concat(h.Notices, firstRoundNotices(cancellations), firstRoundNotices(payments))

	if offSale > 0 && len(h.Todo) == 0 && len(h.Leftovers) == 0 {
		h.Next.Short = sentence(unitsOffSale(offSale, anyLost))
	}
}

// unitsOffSale claims less for a lost round, because only Redis knew which cancelled orders had given their units back.
func unitsOffSale(units int64, roundIsLost bool) texts.Text {
	if roundIsLost {
		return texts.Say("rounds.cancelled_or_unsold", "n", units)
	}

	return texts.Say("rounds.cancelled", "n", units)
}

func firstRoundNotices(notices []texts.Text) []texts.Text {
	if more := len(notices) - maxRoundNotices; more > 0 {
		return append(notices[:maxRoundNotices], texts.Say("rounds.more", "n", more))
	}

	return notices
}
