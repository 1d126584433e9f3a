package consumerwatch

import (
	"context"
	"math"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/worker"
)

// mostCounted bounds the reservations that are read for a halt's advice, since the halt waits for it.
const mostCounted = 10_000

// recurrence measures the share of silent buyers if an operator has already approved such releases in this activity.
// The halts of one incident share a measurement. unapproved are the silent reservations that cause the halt.
func (a activity) recurrence(ctx context.Context, unapproved buckets) (pgstore.Recurrence, error) {
	var none pgstore.Recurrence
	for _, t := range a.openHalts() {
		if float64(t.Recurrence.SuggestedPercent) > a.limit.Percent {
			return t.Recurrence, nil
		}
	}
	if approved, err := a.Postgres.Tasks.HaltWasApproved(ctx, a.scopes[a.id]); err != nil || !approved {
		return none, err
	}
	overall, highest, err := a.silentShares(ctx, unapproved)
	if err != nil {
		return none, err
	}
	return pgstore.Recurrence{SilentPercent: max(int(math.Round(overall)), 1), SuggestedPercent: a.limit.suggestedPercent(highest)}, nil
}

// silentShares returns the percentage of silent buyers in the whole activity, and the highest that any rule sees: there,
// in one bucket, or since an unapproved one, of which a halt has at least one.
func (a activity) silentShares(ctx context.Context, unapproved buckets) (overall, highest float64, _ error) {
	released, err := a.Postgres.CountSilentReleases(ctx, a.id)
	if err != nil {
		return 0, 0, err
	}
	waiting := a.unanswered.of(a.id).where(isSilent)
	silent := 0
	for _, scope := range a.scopes[a.id] {
		n := released[scope] + len(waiting[scope])
		silent += n
		if !a.limit.alwaysAllows(n) {
			highest = max(highest, percentage(n, int(a.stock[scope].Purchases())))
		}
	}
	timesMS := unapproved.reservedAt()
	oldestMS, newestMS := timesMS[0], timesMS[len(timesMS)-1]
	claims, err := a.Postgres.RecentClaims(ctx, a.id, a.periodSince(oldestMS), mostCounted)
	if err == nil {
		err = a.count(ctx, claims)
	}
	recent := timeline{timesMS, a.reservedAt()}
	tooYoung := recent.since(max(newestMS+1, a.nowMS-worker.SilentAfter.Milliseconds())).total
	if n := len(timesMS); len(claims) < mostCounted && !a.limit.alwaysAllows(n) {
		worst := a.limit.majority().worstShare(recent)
		highest = max(highest, percentage(n, recent.since(oldestMS).total-tooYoung), percentage(worst.silent, worst.total))
	}
	overall = percentage(silent, a.purchases()-tooYoung)
	return overall, max(highest, overall), err
}

// percentage is at most 100, although its counts are read at different times.
func percentage(n, total int) float64 { return 100 * float64(n) / float64(max(total, n, 1)) }
