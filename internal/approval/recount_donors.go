package approval

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// donors holds the available units of the buckets that could cover another's shortfall, by bucket id.
type donors map[int64]int64

func donorsOf(books transfer.Books, receiver reservation.Scope) donors {
	found := donors{}

	for id, bucket := range books.Buckets {
		if id != receiver.Bucket && bucket.Available > 0 {
			found[id] = bucket.Available
		}
	}

	return found
}

func (d donors) total() (units int64) {
	for _, available := range d {
		units += available
	}

	return units
}

func (d donors) fullest() int64 {
	return slices.MaxFunc(slices.Sorted(maps.Keys(d)), func(x, y int64) int { return cmp.Compare(d[x], d[y]) })
}

// shortfallAdvice reports whether the other buckets together can give enough units to cover a shortfall.
// If so, the advice names one transfer, from the bucket that has the most. Otherwise it says why they cannot.
//
// That transfer may be only the first. For a shortfall of 3, and other buckets with 2 and 1 available, it moves 2 units.
func (a *Approver) shortfallAdvice(ctx context.Context, books transfer.Books, scope reservation.Scope, held int64) (advice texts.Text, coverable bool, _ error) {
	initial := books.Expected(scope.Bucket)
	shortfall := held - initial
	flags := texts.VersionFlags(scope.VersionID())

	others := donorsOf(books, scope)
	if shortfall > others.total() {
		return texts.Say("recount.oversold", "n", held, "initial", initial, "spare", others.total()), false, nil
	}

	damaged, err := a.dropUnusable(ctx, books, others)
	if err != nil {
		return advice, false, err
	}

	if shortfall > others.total() {
		return texts.Say("recount.closed_donor", "n", held, "initial", initial, "spare", others.total(), "from", damaged, "flags", flags), false, nil
	}

	donor := others.fullest()
	units := min(shortfall, others[donor])
	advice = texts.Say("recount.transfer", "n", held, "initial", initial, "flags", flags, "from", donor, "to", scope.Bucket, "units", units)

	return advice, true, nil
}

// dropUnusable removes the donors whose units no transfer can take because a closed bucket has wrong counters. Unlike an
// open one, it cannot be recounted first. If any donor is removed, the result names such a bucket.
func (a *Approver) dropUnusable(ctx context.Context, books transfer.Books, others donors) (damaged int64, _ error) {
	for _, id := range slices.Sorted(maps.Keys(books.Buckets)) {
		stock := books.Buckets[id]
		if stock.State != reservation.ScopeClosed {
			continue
		}

		// A wrong sum stops every transfer of the version.
		if stock.Initial != books.Expected(id) && books.Difference() != 0 {
			clear(others)
			return id, nil
		}

		if others[id] == 0 {
			continue
		}

		deviation := a.keeper().Filler().Planner.Drift.Deviations(ctx, []reservation.Scope{books.Version.Key.Scope(id)})[0]

		switch {
		case stock.Available+stock.Reserved != stock.Initial, deviation.Units < 0:
			delete(others, id)
			damaged = id
		case deviation.Err != nil:
			return 0, fmt.Errorf("count the closed bucket %d: %w", id, deviation.Err)
		}
	}

	return damaged, nil
}
