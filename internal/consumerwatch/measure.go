package consumerwatch

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// longestFirstRead bounds the first list of claims, since a very low max_release.percent asks for any number.
const longestFirstRead = 10_000

// overLimit returns the buckets to halt if these reservations are silent. Their stock and the releases must have been read.
func (g *group) overLimit(ctx context.Context, silent buckets) (over []reservation.Scope, _ error) {
	fenced := map[string]bool{} // the fencer works during the check
	for _, c := range g.released {
		fenced[c.ID] = true
	}
	silent = silent.where(func(_ reservation.Scope, u worker.Unanswered) bool { return !fenced[u.ID] })
	faulty, err := g.faultyActivities(ctx, silent)
	if err != nil {
		return nil, err
	}
	for _, id := range activitiesOf(silent) {
		if faulty[id] {
			over = append(over, g.scopes[id]...)
		}
	}
	for scope, one := range g.loads(silent) {
		if !faulty[scope.ActivityID] && g.limit.exceededBy(one) {
			over = append(over, scope)
		}
	}
	return over, nil
}

// faultyActivities reads what [limit.faultyActivities] needs, and applies it.
func (g *group) faultyActivities(ctx context.Context, waiting buckets) (map[string]bool, error) {
	if len(waiting) == 0 || g.limit.alwaysAllows(waiting.count()+len(g.released)) {
		return nil, nil
	}
	silentMS, err := g.silentTimes(ctx, waiting)
	if err != nil {
		return nil, err
	}
	ofGroup := slices.Concat(slices.Collect(maps.Values(silentMS))...)
	slices.Sort(ofGroup)
	if err := g.countEnough(ctx, g.activities, ofGroup, g.census.all); err != nil {
		return nil, err
	}
	activities := map[string]timeline{}
	for _, id := range activitiesOf(waiting) {
		a := activity{g, id}
		if err := g.countEnough(ctx, []string{id}, silentMS[id], a.reservedAt); err != nil {
			return nil, err
		}
		activities[id] = timeline{silentMS[id], a.reservedAt()}
	}
	return g.limit.faultyActivities(timeline{ofGroup, g.census.all()}, activities), nil
}

// silentTimes lists by activity when the waiting and the released silent reservations were made, oldest first.
func (g *group) silentTimes(ctx context.Context, waiting buckets) (map[string][]int64, error) {
	if err := g.count(ctx, g.released); err != nil {
		return nil, err
	}
	silentMS := map[string][]int64{}
	for _, c := range g.released {
		silentMS[c.ActivityID] = append(silentMS[c.ActivityID], g.census.reservedAtMS[c.ID])
	}
	for scope, all := range waiting {
		for _, u := range all {
			silentMS[scope.ActivityID] = append(silentMS[scope.ActivityID], u.ReservedAtMS)
		}
	}
	for _, times := range silentMS {
		slices.Sort(times)
	}
	return silentMS, nil
}

func (g *group) countUnanswered() {
	for scope, all := range g.unanswered {
		for _, u := range all {
			g.census.add(scope.ActivityID, u.ID, u.ReservedAtMS)
		}
	}
}

// countEnough adds the activities' claims to the census until the silent reservations are a tolerable share of those
// counted, or the period in which they are not is complete.
func (g *group) countEnough(ctx context.Context, activityIDs []string, silentMS []int64, counted func() []int64) error {
	needed := func() int64 {
		if worst := g.limit.worstShare(timeline{silentMS, counted()}); worst.silent > 0 {
			return worst.sinceMS
		}
		return needsNoMore
	}
	if needed() == needsNoMore {
		return nil
	}
	list := func(most int) ([]pgstore.RecentClaim, error) {
		return g.Postgres.RecentClaimsOfAll(ctx, activityIDs, g.periodSince(silentMS[0]), most)
	}
	return g.pageBack(min(g.limit.leastTotal(len(silentMS)), longestFirstRead), list, func(claims []pgstore.RecentClaim) (int64, error) {
		err := g.count(ctx, claims)
		return needed(), err
	})
}

// loads describes the buckets that have silent reservations.
func (g *group) loads(silent buckets) map[reservation.Scope]load {
	released := map[reservation.Scope][]time.Duration{}
	for _, c := range g.released {
		released[c.Scope()] = append(released[c.Scope()], -c.Age)
	}
	loads := make(map[reservation.Scope]load, len(silent))
	for scope, all := range silent {
		stock := g.stock[scope]
		one := load{reserved: stock.ReservedOrReturned(), released: released[scope]}
		for _, u := range all {
			one.expiries = append(one.expiries, time.Duration(u.ExpiresAtMS-stock.TimeMS)*time.Millisecond)
		}
		loads[scope] = one
	}
	return loads
}
