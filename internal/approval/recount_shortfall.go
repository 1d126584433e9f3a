package approval

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// This file handles a recount that finds a shortfall: the bucket's orders and undecided reservations hold more units than
// the bucket has. That happens, for example, after somebody has raised its stock by hand and buyers took the extra units.
//
// A recount cannot store negative available stock, and must not create units. The missing ones have to come from the
// version's other buckets, which until then offer units that are already sold.
//
// The examples use a sale of 100 units in two buckets of 50. Bucket 0 has 53 orders, so its shortfall is 3.
// Stock is written as initial/available/reserved. It is sound if it adds up and its initial is what the books expect:
// the bucket's registered units, after its transfers and stock adjustments. So 53/0/53 is not sound in a bucket of 50.

// coverShortfall adjusts the proposed stock, r.Becomes, if it has a shortfall. It changes nothing in Redis. If an operator
// must act first, it returns a [notRecountableError] with advice. In the example, r.Becomes starts as 50/-3/53:
//
//	available in bucket 1  bucket 0 in Redis    transfer.fill_deficit  result
//	2                      any                  any                    refused: the version is oversold
//	10                     53/0/53, not sound   any                    50/0/50; a second recount gets the 3 units
//	10                     50/0/50, sound       auto                   53/0/53, after a transfer of 3 units
//	10                     50/0/50, sound       not auto               refused: the operator must transfer them
func (a *Approver) coverShortfall(ctx context.Context, r *Recounting, books transfer.Books, scope reservation.Scope) error {
	held := r.Becomes.Reserved
	initial := r.Becomes.Initial

	shortfall := held - initial
	if shortfall <= 0 {
		return nil
	}

	unusable, err := a.unusableDonors(ctx, books)
	if err != nil {
		return err
	}

	advice, coverable := shortfallAdvice(books, unusable, scope, held)
	if !coverable {
		return notRecountable(advice)
	}

	// No transfer reaches a bucket with damaged counters, so this recount only repairs them, with nothing left on sale.
	if !isSoundStock(r.Seen, initial) {
		r.Becomes = Stock{Initial: initial, Available: 0, Reserved: initial}
		return nil
	}

	if a.config.Transfer.FillDeficit != config.FillAuto {
		return notRecountable(advice)
	}

	r.Incoming = shortfall
	r.Becomes = Stock{Initial: initial + shortfall, Available: 0, Reserved: held}

	return nil
}

// unusableDonors lists the closed buckets that show available units, but whose own counters are wrong. No transfer takes
// units from such a bucket, and unlike an open one it cannot be recounted first.
func (a *Approver) unusableDonors(ctx context.Context, books transfer.Books) ([]int64, error) {
	var closed []reservation.Scope

	for id, bucket := range books.Buckets {
		if bucket.State == reservation.ScopeClosed && bucket.Available > 0 {
			closed = append(closed, books.Version.Key.Scope(id))
		}
	}

	var unusable []int64

	for i, deviation := range a.keeper().Filler().Planner.Drift.Deviations(ctx, closed) {
		id := closed[i].Bucket
		stock := books.Buckets[id]

		switch {
		case stock.Available+stock.Reserved != stock.Initial, deviation.Units < 0:
			unusable = append(unusable, id)
		case deviation.Err != nil:
			return nil, fmt.Errorf("count the closed bucket %d: %w", id, deviation.Err)
		}
	}

	return unusable, nil
}

// shortfallAdvice reports whether the usable other buckets together have enough available units to cover a shortfall.
// If so, the advice names one transfer, from the bucket that has the most. Otherwise it says why they are too few.
//
// That transfer may be only the first. For a shortfall of 3, and other buckets with 2 and 1 available, it moves 2 units.
func shortfallAdvice(books transfer.Books, unusable []int64, scope reservation.Scope, held int64) (advice texts.Text, coverable bool) {
	initial := books.Expected(scope.Bucket)
	shortfall := held - initial

	var availableElsewhere, donor, donorAvailable int64
	for _, id := range slices.Sorted(maps.Keys(books.Buckets)) {
		available := books.Buckets[id].Available
		if id == scope.Bucket || available <= 0 || slices.Contains(unusable, id) {
			continue
		}

		availableElsewhere += available
		if available > donorAvailable {
			donor = id
			donorAvailable = available
		}
	}

	if shortfall > availableElsewhere && len(unusable) > 0 {
		return texts.Say("recount.closed_donor", "n", held, "initial", initial, "spare", availableElsewhere,
			"from", slices.Min(unusable), "flags", texts.VersionFlags(scope.VersionID())), false
	}

	if shortfall > availableElsewhere {
		return texts.Say("recount.oversold", "n", held, "initial", initial, "spare", availableElsewhere), false
	}

	units := min(shortfall, donorAvailable)
	advice = texts.Say("recount.transfer", "n", held, "initial", initial, "flags", texts.VersionFlags(scope.VersionID()),
		"from", donor, "to", scope.Bucket, "units", units)

	return advice, true
}

// isSoundStock reports whether a bucket's counters are numbers, show the expected initial stock, and add up to it.
func isSoundStock(seen lua.StockText, expectedInitial int64) bool {
	s, err := parseStock(seen)
	return err == nil && s.Initial == expectedInitial && s.Available+s.Reserved == expectedInitial
}

// parseStock parses the fields of a stock hash. A missing released_total counts as 0.
func parseStock(seen lua.StockText) (Stock, error) {
	initial, initialErr := reservation.ParseNumber(seen.Initial)
	available, availableErr := reservation.ParseNumber(seen.Available)
	reserved, reservedErr := reservation.ParseNumber(seen.Reserved)
	released, releasedErr := reservation.ParseNumber(cmp.Or(seen.ReleasedTotal, "0"))

	stock := Stock{Initial: initial, Available: available, Reserved: reserved, ReleasedTotal: released}

	return stock, cmp.Or(initialErr, availableErr, reservedErr, releasedErr)
}

// fetchIncoming runs the transfer that [Approver.coverShortfall] has planned, if any, once the recount is approved. The bucket
// is paused, so no buyer can take the units.
//
// It reports whether all units have arrived. If not, it sets the result's outcome, and the recount must not run.
// Any units that did arrive stay in the bucket.
func (a *Approver) fetchIncoming(ctx context.Context, r *Result) (arrived bool) {
	recount := r.Expected.Recount
	if recount.Incoming == 0 {
		return true
	}

	if err := a.fillDeficit(ctx, r.Scope, recount.Incoming); err != nil {
		r.failed(err)
		return false
	}

	// The other buckets may have sold their units meanwhile, so check what the transfers have brought.
	books, err := a.books(ctx, r.Scope)
	if err != nil {
		r.failed(err)
		return false
	}

	if books.Expected(r.Scope.Bucket) >= recount.Becomes.Initial {
		return true
	}

	unusable, err := a.unusableDonors(ctx, books)
	if err != nil {
		r.failed(err)
		return false
	}

	advice, _ := shortfallAdvice(books, unusable, r.Scope, recount.Becomes.Reserved)
	r.set(Moved, advice)

	return false
}

// seenAfterTransfer returns the stock that Redis should show once the incoming units have arrived. recount.lua writes only if
// it finds exactly that. It is computed instead of read again, so that any other change since the count stops the recount.
//
// In the example, the transfer turns 50/0/50 into 53/3/50, which the recount then replaces with 53/0/53.
func (r *Recounting) seenAfterTransfer() lua.StockText {
	if r.Incoming == 0 {
		return r.Seen
	}

	stock, _ := parseStock(r.Seen) // a transfer is planned only for a sound stock
	stock.Initial = r.Becomes.Initial
	stock.Available += r.Incoming

	expected := stock.text()
	expected.ReleasedTotal = r.Seen.ReleasedTotal // a missing field must not become "0"

	return expected
}
