package compensator

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// A fenceCount is at least the number of fences that a scope had in its window at some time. It lets the next count read
// only the newer claims. For example, 70,000 were counted 3 seconds ago, and PostgreSQL has 2,000 from the last 8 seconds.
// So the window has at most 72,000. Such an estimate can only admit releases: whatever it would halt is counted in full.
type fenceCount struct {
	fences    int64
	at        time.Time
	countedAt time.Time // of the full count that it goes back to
}

// countOverlap covers the fences that were inserted before a count, and committed after it.
const countOverlap = 5 * time.Second

// readBudgets returns how much of its budget each scope has used, and how many fences it has left.
func (g *FenceGate) readBudgets(
	ctx context.Context, scopes []reservation.Scope, cases []worker.Case, tally *worker.Tally,
) (use map[reservation.Scope]ReleaseUse, left map[reservation.Scope]int64, err error) {
	var window time.Duration // without one, only the halts are read

	if slices.ContainsFunc(cases, inferred) {
		window = g.Max.Window

		if use, left, suffice := g.estimateBudgets(ctx, scopes, cases); suffice {
			return use, left, nil
		}
	}

	began := time.Now()
	if use, err = g.Claims.ReleaseUse(ctx, scopes, window); err != nil {
		return nil, nil, fmt.Errorf("read how much was released lately: %w", err)
	}
	if window > 0 {
		g.keepCounts(use, began)
	}

	left, err = g.settledBudgets(ctx, scopes, use, len(cases), tally)

	return use, left, err
}

// keepCounts remembers a full count, unless it is cheap to repeat.
func (g *FenceGate) keepCounts(use map[reservation.Scope]ReleaseUse, began time.Time) {
	if g.counts == nil {
		g.counts = map[reservation.Scope]fenceCount{}
	}

	costly := fencesIn(use) > cheapCount

	for scope, u := range use {
		delete(g.counts, scope)

		if costly {
			g.counts[scope] = fenceCount{fences: u.Fenced, at: began, countedAt: began}
		}
	}
}

func fencesIn(use map[reservation.Scope]ReleaseUse) (fences int64) {
	for _, u := range use {
		fences += u.Fenced
	}

	return fences
}

// estimateBudgets adds the newest fences to the last counts, and reports whether the budgets then suffice for all cases.
// It leaves every failure to the full count.
func (g *FenceGate) estimateBudgets(
	ctx context.Context, scopes []reservation.Scope, cases []worker.Case,
) (use map[reservation.Scope]ReleaseUse, left map[reservation.Scope]int64, suffice bool) {
	began := time.Now()

	period, counted := g.uncountedPeriod(scopes)
	if !counted {
		return nil, nil, false
	}

	// The period ends when PostgreSQL runs the count. After a long wait, it would begin too late.
	newest, err := g.Claims.ReleaseUse(ctx, scopes, period)
	if err != nil || time.Since(began) > countOverlap/2 {
		return nil, nil, false
	}

	use = map[reservation.Scope]ReleaseUse{}

	for _, scope := range scopes {
		u := newest[scope]
		u.Fenced += g.counts[scope].fences
		use[scope] = u
		g.counts[scope] = fenceCount{fences: u.Fenced, at: began, countedAt: g.counts[scope].countedAt}
	}

	wanted := wantedBudgets(cases)
	left, err = g.settledBudgets(ctx, scopes, use, len(cases), worker.NewTally())
	isShort := func(scope reservation.Scope) bool { return left[scope] < max(wanted[scope], 1) }

	return use, left, err == nil && !slices.ContainsFunc(scopes, isShort)
}

// uncountedPeriod is how far back the fences must be counted that the last counts of the scopes may lack.
func (g *FenceGate) uncountedPeriod(scopes []reservation.Scope) (period time.Duration, counted bool) {
	maps.DeleteFunc(g.counts, func(_ reservation.Scope, c fenceCount) bool {
		return time.Since(c.countedAt)+countOverlap >= g.Max.Window
	})

	for _, scope := range scopes {
		last, has := g.counts[scope]
		if !has {
			return 0, false
		}

		period = max(period, time.Since(last.at)+countOverlap)
	}

	return period, true
}
