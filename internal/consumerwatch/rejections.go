package consumerwatch

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

var rejectionTask = reservation.Task{Kind: reservation.TaskRejectionStorm, Cause: reservation.CauseRejectedInRedis}

// reviewRejections keeps one task open for each activity whose consumer rejects most buyers, and only in Redis.
func (d *Detector) reviewRejections(ctx context.Context, unanswered map[string]buckets, tasks map[string][]pgstore.Task) error {
	active, err := d.Scopes.UnsettledActivities(ctx)
	if err != nil {
		return err
	}
	settings := d.Limit()
	many, err := d.Postgres.CountRedisRejections(ctx, active, settings.Window, settings.Min)
	if err != nil {
		return err
	}
	open := map[string]pgstore.Task{}
	for id, all := range tasks {
		for _, t := range all {
			if t.Kind == rejectionTask.Kind {
				open[id] = t
			}
		}
	}
	var errs []error
	for _, r := range many {
		switch t, reported := open[r.ActivityID]; {
		case !reported:
			errs = append(errs, d.activity(r.ActivityID, unanswered[r.ActivityID], nil).reportRejections(ctx, r.Count))
		case int64(r.Count) > t.Count:
			errs = append(errs, d.Postgres.Tasks.RaiseCounts(ctx, rejectionReport(t.Scope, r.Count, t.Sample)))
		}
		delete(open, r.ActivityID)
	}
	err = d.Postgres.Tasks.CloseRecovered(ctx, slices.Collect(maps.Values(open)), "few buyers were rejected in the last fencer.max_release.window")
	return errors.Join(append(errs, err)...)
}

func rejectionReport(tag string, count int, sample []string) []reservation.TaskReport {
	return []reservation.TaskReport{{Kind: rejectionTask.Kind, Cause: rejectionTask.Cause, Scope: tag, Count: count, Sample: sample}}
}

// reportRejections opens the task if most of the last buyers were rejected, unless an operator has closed one in this window.
func (a *activity) reportRejections(ctx context.Context, count int) error {
	if a.limit.alwaysAllows(count) {
		return nil
	}
	if err := a.readStock(ctx); err != nil {
		return err
	}
	dismissed, err := a.Postgres.Tasks.DismissedAgo(ctx, rejectionTask, a.scopes)
	if err != nil {
		return err
	}
	for _, ago := range dismissed {
		if ago < a.limit.Window {
			return nil
		}
	}
	rejected, err := a.rejectedInStorm(ctx)
	if err != nil || len(rejected) == 0 {
		return err
	}
	ids := make([]string, len(rejected))
	for i, r := range rejected {
		ids[i] = r.ID
	}
	return a.Postgres.ReportTasks(ctx, rejectionReport(rejected[0].Scope.Tag(), count, ids))
}

// rejectedInStorm clears a healthy shop with a short read. Retries can fill that with a few buyers, and a lagging
// queue with old orders, so a longer one settles all other cases.
func (a *activity) rejectedInStorm(ctx context.Context) ([]attempt, error) {
	buyers := a.limit.lastBuyers()
	attempts, err := a.recentAttempts(ctx, 2*buyers)
	retries := len(attempts) - len(latestByBuyer(attempts))
	if err != nil || retries < buyers && len(a.limit.rejectionStorm(attempts)) == 0 {
		return nil, err
	}
	attempts, err = a.recentAttempts(ctx, 20*buyers)
	return a.limit.rejectionStorm(attempts), err
}

// recentAttempts reads up to so many rejections, and as many other answers. They are read apart because rejections are
// fenced in batches, later than the orders of their time.
func (a *activity) recentAttempts(ctx context.Context, most int) ([]attempt, error) {
	fences, err := a.Postgres.RecentRedisRejections(ctx, a.id, a.limit.Window, most)
	if err != nil {
		return nil, err
	}
	fences = slices.DeleteFunc(fences, func(c pgstore.RecentClaim) bool { return !a.readable(c.Scope(a.id)) })
	rejected, err := a.attemptsOf(ctx, fences)
	if err != nil || len(rejected) == 0 {
		return nil, err
	}
	for i := range rejected {
		rejected[i].rejected = true
	}
	slices.SortFunc(rejected, newestFirst)
	// The window ends at the last rejection. Otherwise the orders would leave it first, and only rejections remain.
	newestMS := rejected[0].reservedAtMS
	fromMS := min(rejected[len(rejected)-1].reservedAtMS, newestMS-a.limit.Window.Milliseconds())
	answers, err := a.Postgres.RecentAnswers(ctx, a.id, time.Duration(a.nowMS()-fromMS)*time.Millisecond, most)
	if err != nil {
		return nil, err
	}
	others, err := a.attemptsOf(ctx, answers)
	// A consumer may reject at once, and write its orders later.
	pending := a.unanswered.where(func(_ reservation.Scope, u worker.Unanswered) bool {
		return !u.Queued && u.ReservedAtMS >= fromMS && u.ReservedAtMS <= newestMS
	})
	for scope, all := range pending {
		for _, u := range all {
			others = append(others, attempt{Ref: reservation.Ref{Scope: scope, ID: u.ID}, reservedAtMS: u.ReservedAtMS})
		}
	}
	return slices.Concat(rejected, others), err
}
