package consumerwatch

import (
	"context"
	"errors"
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

// haltIfSilent opens the halts that are due. It is not conclusive if unreadable messages could call for more.
func (a *activity) haltIfSilent(ctx context.Context) (conclusive bool, _ error) {
	candidates := a.unanswered.where(func(_ reservation.Scope, u worker.Unanswered) bool { return u.Consumed || u.Unread })
	if len(candidates.where(isSilent)) == 0 || a.limit.disabled() {
		return true, nil
	}
	if err := a.readReleases(ctx); err != nil || a.limit.alwaysAllows(candidates.count()+len(a.released)) {
		return err == nil, err
	}
	candidates, err := a.undecided(ctx, candidates)
	if err != nil {
		return false, err
	}
	// A task also stands for those that are about to become silent, so that one decision covers them.
	consumed := candidates.where(func(_ reservation.Scope, u worker.Unanswered) bool { return u.Consumed })
	if err := a.raiseCounts(ctx, consumed); err != nil {
		return false, err
	}
	running := consumed.where(func(s reservation.Scope, _ worker.Unanswered) bool { return !a.halted(s) })
	if len(running) == 0 {
		return true, nil
	}
	silent, possible := candidates.where(isSilent), candidates.where(mayBeSilent)
	over, err := a.overLimit(ctx, silent)
	if err != nil {
		return false, err
	}
	if err := a.openHalts(ctx, haltReports(over, running), silent); err != nil {
		return false, err
	}
	if possible.count() == silent.count() {
		return true, nil
	}
	atWorst, err := a.overLimit(ctx, possible)
	return len(haltReports(atWorst, running)) <= len(haltReports(over, running)), err
}

// openHalts opens them even if their advice cannot be worked out.
func (a *activity) openHalts(ctx context.Context, reports []reservation.TaskReport, silent buckets) error {
	if len(reports) == 0 {
		return nil
	}
	recurrence, err := a.recurrence(ctx, silent)
	for i := range reports {
		reports[i].Detail = recurrence.Detail()
	}
	return errors.Join(err, a.Postgres.ReportTasks(ctx, reports))
}

func (a *activity) raiseCounts(ctx context.Context, consumed buckets) error {
	grown := slices.DeleteFunc(slices.Clone(a.scopes), func(s reservation.Scope) bool {
		return !a.halted(s) || int64(len(consumed[s])) <= a.halts[s].Count
	})
	return a.Postgres.Tasks.RaiseCounts(ctx, haltReports(grown, consumed))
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
func (a *activity) undecided(ctx context.Context, all buckets) (buckets, error) {
	if err := a.readStock(ctx); err != nil {
		return nil, err
	}
	dismissed, err := a.Postgres.Tasks.DismissedAgo(ctx, haltTask, a.scopes)
	if err != nil {
		return nil, err
	}
	dismissedAtMS := map[reservation.Scope]int64{}
	for _, s := range a.scopes {
		if ago, was := dismissed[s.Tag()]; was && !a.halted(s) {
			dismissedAtMS[s] = a.stock[s].TimeMS - ago.Milliseconds()
		}
	}
	approvals, err := a.Postgres.Tasks.ApprovedReleases(ctx, all.ids())
	return all.where(func(s reservation.Scope, u worker.Unanswered) bool {
		return a.readable(s) && u.SentAtMS > dismissedAtMS[s] && !approvals.Cover(u.ID, u.SentAtMS)
	}), err
}
