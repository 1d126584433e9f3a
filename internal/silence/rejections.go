package silence

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

var rejectionTask = reservation.Task{Kind: reservation.TaskRejectionStorm, Cause: reservation.CauseRejectedInRedis}

// reviewRejections keeps one task open for each activity whose consumer rejects most buyers, and only in Redis.
func (d *Detector) reviewRejections(ctx context.Context, unanswered map[string]buckets, tasks map[string][]pgstore.Task) error {
	active, err := d.Scopes.UnsettledActivities(ctx)
	if err != nil {
		return err
	}
	limit := d.Limit()
	many, err := d.Postgres.CountRedisRejections(ctx, active, limit.Window, limit.Min)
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

// reportRejections opens the task if so many exceed the activity's share, unless an operator has closed one in this window.
func (a *activity) reportRejections(ctx context.Context, count int) error {
	if a.alwaysAllowed(count) {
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
	oldest, err := a.Postgres.OldestRedisRejections(ctx, a.id, a.limit.Window, hashBatch)
	if err != nil {
		return err
	}
	reservedAt, err := a.reservationTimes(ctx, oldest)
	if err != nil || len(reservedAt) == 0 {
		return err
	}
	exceeded, err := a.exceedsShare(ctx, count, slices.Min(slices.Collect(maps.Values(reservedAt))))
	if err != nil || !exceeded {
		return err
	}
	first := reservation.Scope{ActivityID: a.id, SKUID: oldest[0].SKUID, Version: oldest[0].Version, Bucket: oldest[0].Bucket}
	return a.Postgres.ReportTasks(ctx, rejectionReport(first.Tag(), count, slices.Sorted(maps.Keys(reservedAt))))
}
