package consumerwatch

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

var haltTask = reservation.Task{Kind: reservation.TaskReleaseStorm, Cause: pgstore.CauseMaxRelease}

func isSilent(_ reservation.Scope, u worker.Unanswered) bool { return u.Silent() }

func mayBeSilent(_ reservation.Scope, u worker.Unanswered) bool {
	return u.Overdue && (u.Consumed || u.Unread)
}

// haltIfSilent opens the halts that are due. It returns the activities in which unreadable messages could call for more.
func (g *group) haltIfSilent(ctx context.Context) (unclear map[string]bool, _ error) {
	g.countUnanswered()
	candidates := g.unanswered.where(func(_ reservation.Scope, u worker.Unanswered) bool { return u.Consumed || u.Unread })
	if len(candidates.where(isSilent)) == 0 || g.limit.disabled() {
		return nil, nil
	}
	if err := g.readReleases(ctx); err != nil || g.limit.alwaysAllows(candidates.count()+len(g.released)) {
		return nil, err
	}
	candidates, err := g.undecided(ctx, candidates)
	if err != nil {
		return nil, err
	}
	g.silent = candidates.where(isSilent)
	// A task also stands for those that are about to become silent, so that one decision covers them.
	consumed := candidates.where(func(_ reservation.Scope, u worker.Unanswered) bool { return u.Consumed })
	if err := g.raiseCounts(ctx, consumed); err != nil {
		return nil, err
	}
	running := consumed.where(func(s reservation.Scope, _ worker.Unanswered) bool { return !g.halted(s) })
	if len(running) == 0 {
		return nil, nil
	}
	over, err := g.overLimit(ctx, g.silent)
	if err != nil {
		return nil, err
	}
	if err := g.halt(ctx, over, running); err != nil {
		return nil, err
	}
	for _, s := range over {
		delete(running, s)
	}
	return g.unclearActivities(ctx, candidates.where(mayBeSilent), running)
}

// unclearActivities returns the activities whose running buckets would halt if all the possible reservations were silent.
func (g *group) unclearActivities(ctx context.Context, possible, running buckets) (map[string]bool, error) {
	if possible.count() == g.silent.count() {
		return nil, nil
	}
	atWorst, err := g.overLimit(ctx, possible)
	unclear := map[string]bool{}
	for _, s := range atWorst {
		if len(running[s]) > 0 {
			unclear[s.ActivityID] = true
		}
	}
	return unclear, err
}

// halt opens the tasks of those scopes that have waiting reservations, even if their advice cannot be worked out.
func (g *group) halt(ctx context.Context, scopes []reservation.Scope, waiting buckets) error {
	byActivity := map[string][]reservation.Scope{}
	for _, s := range scopes {
		if len(waiting[s]) > 0 {
			byActivity[s.ActivityID] = append(byActivity[s.ActivityID], s)
		}
	}
	var reports []reservation.TaskReport
	var errs []error
	for _, id := range slices.Sorted(maps.Keys(byActivity)) {
		recurrence, err := activity{g, id}.recurrence(ctx, g.silent.of(id))
		errs = append(errs, err)
		for _, r := range haltReports(byActivity[id], waiting) {
			r.Detail = recurrence.Detail()
			reports = append(reports, r)
		}
	}
	return errors.Join(append(errs, g.Postgres.ReportTasks(ctx, reports))...)
}

func (g *group) raiseCounts(ctx context.Context, consumed buckets) error {
	grown := slices.DeleteFunc(slices.Collect(maps.Keys(g.halts)), func(s reservation.Scope) bool {
		return int64(len(consumed[s])) <= g.halts[s].Count
	})
	return g.Postgres.Tasks.RaiseCounts(ctx, haltReports(grown, consumed))
}

// haltReports has a report for each of the scopes that has reservations.
func haltReports(scopes []reservation.Scope, of buckets) (reports []reservation.TaskReport) {
	for _, s := range scopes {
		ids := buckets{s: of[s]}.ids()
		if len(ids) > 0 {
			slices.Sort(ids) // ids are hashes, so the first ones, which the task keeps, are a fair sample
			reports = append(reports, reservation.TaskReport{Kind: haltTask.Kind, Cause: haltTask.Cause, Scope: s.Tag(), Count: len(ids), Sample: ids})
		}
	}
	return reports
}

// undecided drops the reservations that an operator has decided: by approving their release, or by resolving their
// bucket's halt, which leaves them to the gate's limit.
func (g *group) undecided(ctx context.Context, all buckets) (buckets, error) {
	if err := g.readStock(ctx, activitiesOf(all)...); err != nil {
		return nil, err
	}
	dismissed, err := g.Postgres.Tasks.DismissedAgo(ctx, haltTask, slices.Collect(maps.Keys(all)))
	if err != nil {
		return nil, err
	}
	dismissedAtMS := map[reservation.Scope]int64{}
	for s := range all {
		if ago, was := dismissed[s.Tag()]; was && !g.halted(s) {
			dismissedAtMS[s] = g.stock[s].TimeMS - ago.Milliseconds()
		}
	}
	approvals, err := g.Postgres.Tasks.ApprovedReleases(ctx, all.ids())
	return all.where(func(s reservation.Scope, u worker.Unanswered) bool {
		return g.readable(s) && u.SentAtMS > dismissedAtMS[s] && !approvals.Cover(u.ID, u.SentAtMS)
	}), err
}
