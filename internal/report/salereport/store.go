package salereport

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// lastLead is how long before the end of its retention a version's sale report is stored, whatever state it is in.
const lastLead = 6 * time.Hour

// StoreDue stores the sale report of each version that has ended with all its reservations decided, and of each whose
// retention is about to end. In between it looks at a stored one from time to time, and stores it again if its numbers
// have changed or its verdict was not consistent. It begins no further one after patience, and returns how many it has
// stored. Calls must not overlap.
//
// A sale report that fails must not keep the others from being stored. So it comes last in this reader's next calls. And the
// time until a call's first failure does not count, because `run --once` remembers nothing.
func (r *Reader) StoreDue(ctx context.Context, patience time.Duration) (stored int, _ error) {
	began := time.Now()
	due, err := r.Postgres.SaleReports.Due(ctx, lastLead)
	if err != nil {
		return 0, err
	}
	r.putFailedLast(due)
	var failures []error
	comparer := r.comparer(0) // the last reconciliation's report may have thousands of sales, and is read once
	for some := range slices.Chunk(due, checkedAtOnce) {
		ready, err := r.ready(ctx, some)
		if err != nil {
			return stored, errors.Join(append(failures, err)...)
		}
		for rest := ready; len(rest) > 0; {
			tried, failed := r.storeSome(ctx, rest, comparer, began.Add(patience))
			rest = rest[tried:]
			stored += tried - len(failed)
			failures = append(failures, failed...)
			if len(failed) > 0 && len(failed) == len(failures) && ctx.Err() == nil {
				began = time.Now()
				continue
			}
			if time.Since(began) > patience || ctx.Err() != nil {
				return stored, errors.Join(failures...)
			}
		}
		if len(ready) == 0 && !some[len(some)-1].Last && !some[len(some)-1].Ended && time.Since(began) > patience {
			break // only looks are left, and the next call goes on with them
		}
	}
	return stored, errors.Join(failures...)
}

// NoteReconciled makes a long-ended sale's report due if the reconciliation has counted other orders. The following
// reconciliations may skip that sale, and the console would then go back to the report's older count.
func (r *Reader) NoteReconciled(ctx context.Context, report *reconcile.Report) error {
	counts := map[reservation.VersionID]pgstore.OrderCounts{}

	for _, s := range report.Scopes {
		if s.Postgres == nil {
			continue
		}

		version := s.Reservation().VersionID()
		sum := counts[version]
		sum.Active += s.Postgres.Active
		sum.Cancelled += s.Postgres.Cancelled
		counts[version] = sum
	}

	if len(counts) == 0 {
		return nil
	}

	return r.Postgres.SaleReports.NoteOutdated(ctx, counts, reconcile.RestFor)
}

// checkedAtOnce keeps a call from reading thousands of due versions, as after an upgrade, when it will store only a few.
const checkedAtOnce = 200

// putFailedLast lets the versions whose sale report has failed take turns behind the others. It forgets those that are not due.
func (r *Reader) putFailedLast(due []pgstore.DueSaleReport) {
	failedAt := map[reservation.VersionID]time.Time{}
	for _, d := range due {
		if at, failed := r.failedAt[d.VersionID]; failed {
			failedAt[d.VersionID] = at
		}
	}
	r.failedAt = failedAt
	slices.SortStableFunc(due, func(a, b pgstore.DueSaleReport) int { return failedAt[a.VersionID].Compare(failedAt[b.VersionID]) })
}

// ready picks the due versions whose sale report is to be stored, and gives them the orders that it has seen. It notes the
// look at those whose stored sale report is still right. One that Redis has never shown waits: other jobs report that.
func (r *Reader) ready(ctx context.Context, due []pgstore.DueSaleReport) (ready []pgstore.DueSaleReport, _ error) {
	filters, byID := make([]pgstore.ScopeFilter, len(due)), map[reservation.VersionID]pgstore.DueSaleReport{}
	for i, d := range due {
		filters[i].Selection, byID[d.VersionID] = d.Selection(), d
	}
	registered, err := r.Postgres.Registry.ScopesOfAll(ctx, filters)
	if err != nil {
		return nil, err
	}
	versions := versionsOf(registered)
	r.check(ctx, versions)
	versions = slices.DeleteFunc(versions, func(v *version) bool { return v.mustWait(byID[v.VersionID]) })
	if len(versions) == 0 {
		return nil, nil
	}
	var unchanged []*version
	orders, err := r.Postgres.SaleReports.OrderMarks(ctx, idsOf(versions))
	if err != nil {
		return nil, err
	}
	for i, v := range versions {
		d := byID[v.VersionID]
		if d.Last || d.Ended || d.SeenOrders != orders[i] || v.whole() && (!d.Consistent || d.SeenStock != v.stockMark()) {
			d.SeenOrders = orders[i]
			ready = append(ready, d)
		} else {
			unchanged = append(unchanged, v)
		}
	}
	if unchanged == nil {
		return ready, nil
	}
	if err := r.noteDrained(ctx, unchanged); err != nil {
		return nil, err
	}
	return ready, r.Postgres.SaleReports.NoteCheckedAt(ctx, idsOf(unchanged))
}

// mustWait reports whether it is too early for the sale report that is due. What is left of a damaged version is better than
// nothing. An earlier sale report is better still, and only follows the orders then.
func (v *version) mustWait(d pgstore.DueSaleReport) bool {
	switch {
	case v.away != nil:
		return d.Last || d.Ended // these are made only once, so they wait for Redis
	case !v.inRedis():
		return !d.Stored
	default:
		return d.Ended && !d.Last && v.undecided()
	}
}

// reservationsAtOnce bounds the sale reports that are held in memory for one reconciliation.
const reservationsAtOnce = 100_000

// unsaved is a sale report that waits for its verdict.
type unsaved struct {
	*version
	released []pgstore.ReleasedReservation
}

// storeSome stores the first due sale report, and those after it that can share its reconciliation. One that has failed before
// is stored alone, so that it cannot fail the others.
func (r *Reader) storeSome(ctx context.Context, due []pgstore.DueSaleReport, comparer *comparer, until time.Time) (tried int, failures []error) {
	fail := func(v reservation.VersionID, err error) {
		r.failedAt[v] = time.Now()
		failures = append(failures, fmt.Errorf("the account of %s is not stored: %w", v, err))
	}
	var reports []unsaved
	var versions []*version
	var reservations int64
	for _, d := range due {
		_, failedBefore := r.failedAt[d.VersionID]
		if tried > 0 && (failedBefore || d.ActivityID != due[0].ActivityID || reservations >= reservationsAtOnce || time.Now().After(until)) {
			break
		}
		tried++
		a, err := r.countDue(ctx, d)
		if err != nil {
			fail(d.VersionID, err)
			break
		}
		reports = append(reports, a)
		versions = append(versions, a.version)
		reservations += a.numbers.reserved + a.numbers.released
	}

	var saved []*version

	unjudged := comparer.judge(ctx, versions)
	for _, a := range reports {
		if unjudged != nil {
			fail(a.VersionID, unjudged)
		} else if err := r.Postgres.SaleReports.Save(ctx, a.VersionID, a.counted, a.counted.Buyers.Waiting == 0, a.released); err != nil {
			fail(a.VersionID, err)
		} else {
			saved = append(saved, a.version)
		}
	}

	if err := r.noteDrained(ctx, saved); err != nil { // the next look tries again
		failures = append(failures, err)
	}

	return tried, failures
}

func (r *Reader) countDue(ctx context.Context, d pgstore.DueSaleReport) (unsaved, error) {
	skus, err := r.newReadings(ctx, d.ActivityID, []string{d.SKUID})
	if err != nil {
		return unsaved{}, err
	}
	s := skus[0]
	s.everyRequest = true
	v := s.numbered(d.Version)
	if err := r.count(ctx, skus, []*version{v}); err != nil {
		return unsaved{}, err
	}
	if v.source == OrdersOnly {
		return unsaved{}, errors.Join(errors.New("its keys are not in Redis"), v.away)
	}

	v.counted.SeenOrders, v.counted.SeenStock = d.SeenOrders, ""
	if v.whole() && !v.counted.InMotion {
		v.counted.SeenStock = v.stockMark()
	}
	released, err := s.released(ctx, v)
	return unsaved{v, released}, err
}
