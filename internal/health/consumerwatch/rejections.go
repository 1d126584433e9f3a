package consumerwatch

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

var rejectionTask = reservation.Task{Kind: reservation.TaskRejectionStorm, Cause: reservation.CauseRejectedInRedis}

// reviewRejections opens rejection_storm for each activity whose consumer rejects most buyers in Redis, without a claim.
// The task stays open until the activity has at most max_release.min such rejections in the window.
func (d *Detector) reviewRejections(ctx context.Context, evaluation *pgstore.Evaluation) error {
	active, err := d.Scopes.SurveyedActivities(ctx) // The walk has just read the registry.
	if err != nil {
		return err
	}

	settings := d.Limit()
	aboveMin, err := d.Postgres.CountRedisRejections(ctx, active, settings.Window, settings.Min)
	if err != nil {
		return err
	}

	open := map[string]pgstore.Task{}
	for _, t := range evaluation.Open() {
		if t.Kind == rejectionTask.Kind {
			open[scopeOf(t).ActivityID] = t
		}
	}

	var firing []reservation.TaskReport
	var errs []error
	for _, r := range aboveMin {
		switch t, reported := open[r.ActivityID]; {
		case !reported:
			a := activity{d.newGroup(d.GroupOf(r.ActivityID), nil), r.ActivityID}
			storm, err := a.findRejectionStorm(ctx, r.Count)
			firing = append(firing, storm...)
			errs = append(errs, err)
		case int64(r.Count) > t.Count:
			errs = append(errs, d.Postgres.Tasks.RaiseCounts(ctx, rejectionReport(t.Scope, r.Count, t.Sample)))
		}
		delete(open, r.ActivityID)
	}

	// The tasks left in open belong to activities with few rejections. Covering them resolves them.
	_, err = evaluation.Report(ctx, pgstore.Findings{
		Firing: firing,
		Covers: pgstore.Only(slices.Collect(maps.Values(open))...),
		Reason: "few buyers were rejected in the last fencer.max_release.window",
	})

	return errors.Join(append(errs, err)...)
}

func rejectionReport(tag string, count int, sample []string) []reservation.TaskReport {
	return []reservation.TaskReport{{Kind: rejectionTask.Kind, Cause: rejectionTask.Cause, Scope: tag, Count: count, Sample: sample}}
}

// findRejectionStorm returns a report if most of the last buyers were rejected, unless an operator has dismissed one in this window.
func (a activity) findRejectionStorm(ctx context.Context, count int) ([]reservation.TaskReport, error) {
	if a.limit.alwaysAllows(count) {
		return nil, nil
	}

	if err := a.readStock(ctx, a.id); err != nil {
		return nil, err
	}

	dismissed, err := a.Postgres.Tasks.DismissedAgo(ctx, rejectionTask, a.scopes[a.id])
	if err != nil {
		return nil, err
	}

	for _, ago := range dismissed {
		if ago < a.limit.Window {
			return nil, nil
		}
	}

	rejected, err := a.rejectedInStorm(ctx)
	if err != nil || len(rejected) == 0 {
		return nil, err
	}

	ids := make([]string, len(rejected))
	for i, r := range rejected {
		ids[i] = r.ID
	}

	return rejectionReport(rejected[0].Scope.Tag(), count, ids), nil
}

// rejectedInStorm reads the input of [limit.rejectionStorm], and returns the storm's rejections, if there is one.
func (a activity) rejectedInStorm(ctx context.Context) (storm []attempt, _ error) {
	if calm, err := a.looksCalm(ctx); err != nil || calm {
		return nil, err
	}

	// Read the index before the claims, or a reservation that is decided in between is missed.
	undecided, err := a.undecidedAttempts(ctx)
	if err != nil {
		return nil, err
	}

	const attemptsPerBuyer = 20 // a rejected buyer can try again, and counts only once
	rejected, fromMS, err := a.recentRejections(ctx, attemptsPerBuyer*a.limit.lastBuyers())
	if err != nil || len(rejected) == 0 {
		return nil, err
	}
	undecided = slices.DeleteFunc(undecided, func(one attempt) bool { return one.reservedAtMS < fromMS })

	list := func(maxClaims int) ([]pgstore.RecentClaim, error) {
		return a.Postgres.RecentAnswers(ctx, a.id, a.periodSince(fromMS), maxClaims)
	}

	err = a.pageBack(2*a.limit.lastBuyers(), list, func(claims []pgstore.RecentClaim) (sinceMS int64, _ error) {
		answered, err := a.attemptsOf(ctx, claims)
		storm, sinceMS = a.limit.rejectionStorm(slices.Concat(answered, rejected, undecided))
		if len(storm) == 0 {
			return needsNoMore, err
		}
		return sinceMS, err
	})

	return storm, err
}

// looksCalm reports whether a short read rules out a storm, which spares a healthy shop the full one. The short read proves
// nothing if it is filled with the retries of a few buyers.
func (a activity) looksCalm(ctx context.Context) (bool, error) {
	buyers := a.limit.lastBuyers()
	rejected, fromMS, err := a.recentRejections(ctx, 2*buyers)
	if err != nil || len(rejected) == 0 {
		return true, err
	}

	claims, err := a.Postgres.RecentAnswers(ctx, a.id, a.periodSince(fromMS), 2*buyers)
	if err != nil {
		return false, err
	}

	answered, err := a.attemptsOf(ctx, claims)
	attempts := slices.Concat(answered, rejected)
	storm, _ := a.limit.rejectionStorm(attempts)
	retries := len(attempts) - len(latestByBuyer(attempts))

	return retries < buyers && len(storm) == 0, err
}

// recentRejections reads the newest rejections that were made only in Redis, newest first. fromMS is the start of the period
// whose other buyers they are compared with.
//
// These rejections reach PostgreSQL only when the daemon fences them, in batches and later than the orders of their time.
// So they need a query of their own.
func (a activity) recentRejections(ctx context.Context, maxClaims int) (rejected []attempt, fromMS int64, _ error) {
	fences, err := a.Postgres.RecentRedisRejections(ctx, a.id, a.limit.Window, maxClaims)
	if err != nil {
		return nil, 0, err
	}

	fences = slices.DeleteFunc(fences, func(c pgstore.RecentClaim) bool { return !a.readable(c.Scope()) })
	if rejected, err = a.attemptsOf(ctx, fences); err != nil || len(rejected) == 0 {
		return nil, 0, err
	}

	for i := range rejected {
		rejected[i].outcome = rejectedInRedis
	}
	slices.SortFunc(rejected, newestFirst)

	// The window ends at the newest rejection. If it ended now, the earlier orders would drop out as time passes, and
	// leave only rejections. With rejections from 20:08 to 20:12 and a window of 10 minutes, the period starts at 20:02.
	windowStartMS := rejected[0].reservedAtMS - a.limit.Window.Milliseconds()
	oldestMS := rejected[len(rejected)-1].reservedAtMS

	return rejected, min(oldestMS, windowStartMS), nil
}

// undecidedAttempts reads the activity's undecided reservations from Redis, including the newest, which the walk
// skips. Without them, a consumer that rejects at once but writes its orders later would seem to reject everybody.
func (a activity) undecidedAttempts(ctx context.Context) (attempts []attempt, _ error) {
	err := a.walkUndecided(ctx, a.scopes[a.id], func(_ context.Context, pages []reservation.Page, _ *worker.Tally) {
		for _, page := range pages {
			for _, m := range page.Members {
				one := attemptOf(m)
				one.outcome = pending
				if m.Reservation.Status == reservation.StatusRejected {
					one.outcome = rejectedInRedis
				}
				attempts = append(attempts, one)
			}
		}
	})

	return attempts, err
}
