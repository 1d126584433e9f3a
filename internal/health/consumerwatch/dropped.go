package consumerwatch

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/seckill/reconciler/fencer/earlyrecovery"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// A consumer that drops a quarter of its deliveries leaves few reservations silent, because early resends rescue most.
// So this file applies the limits as if no resend had helped, and opens dropped_messages, which halts nothing.

// repeats remembers the reservations whose consumed message was resent, until they would have expired.
// A restart forgets those that were not reported yet.
// The zero value is empty.
type repeats struct {
	mu   sync.Mutex
	byID map[string]*repeat
}

type repeat struct {
	worker.Unanswered

	scope               reservation.Scope
	silentAt, expiresAt time.Time
	rescued             bool // it would be silent by now, but has its answer
}

// update takes a walk's result. It returns the rescued reservations, and whether any of them is new.
func (r *repeats) update(seen earlyrecovery.Seen) (rescued buckets, grown bool) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.byID == nil {
		r.byID = map[string]*repeat{}
	}

	now := time.Now()

	for scope, all := range seen.Repeated {
		for _, u := range all {
			local := func(redisMS int64) time.Time { return now.Add(time.Duration(redisMS-u.SeenAtMS) * time.Millisecond) }
			r.byID[u.ID] = &repeat{Unanswered: u, scope: scope, silentAt: local(u.SentAtMS).Add(worker.SilentAfter), expiresAt: local(u.ExpiresAtMS)}
		}
	}

	maps.DeleteFunc(r.byID, func(_ string, one *repeat) bool { return now.After(one.expiresAt) })

	if len(r.byID) == 0 {
		return nil, false
	}

	unanswered := buckets(seen.Unanswered).idSet()
	rescued = buckets{}

	for id, one := range r.byID {
		if !one.rescued && seen.Complete && !unanswered[id] && now.After(one.silentAt) {
			one.rescued = true
			grown = true
		}

		if one.rescued {
			rescued[one.scope] = append(rescued[one.scope], one.Unanswered)
		}
	}

	return rescued, grown
}

// forget drops the reservations of an activity that a task has reported.
func (r *repeats) forget(activityID string) {
	r.mu.Lock()
	defer r.mu.Unlock()

	maps.DeleteFunc(r.byID, func(_ string, one *repeat) bool { return one.scope.ActivityID == activityID })
}

// reviewDropped opens dropped_messages for each activity that would halt if its rescued reservations were still silent.
// The task closes one window after it was last reported. checked are the groups that [group.haltIfSilent] has seen.
func (d *Detector) reviewDropped(ctx context.Context, evaluation *pgstore.Evaluation, seen earlyrecovery.Seen, checked map[int]*group) error {
	open := map[string]pgstore.Task{}

	var quiet []pgstore.Task

	for _, t := range evaluation.Open() {
		switch {
		case t.HaltsByLimit(): // it says more
			d.repeats.forget(scopeOf(t).ActivityID)
		case t.Kind != taskkind.TaskDroppedMessages:
		case evaluation.StartedAt.Sub(t.LastSeenAt) > d.Limit().Window:
			quiet = append(quiet, t)
		default:
			open[scopeOf(t).ActivityID] = t
		}
	}

	_, err := evaluation.Report(ctx, pgstore.Findings{
		Covers: pgstore.Only(quiet...), Reason: "few consumed messages had to be resent in the last fencer.max_release.window",
	})

	rescued, grown := d.repeats.update(seen)
	if !grown {
		return err
	}

	// An approved release ends a wait too, but it is no answer, and the operator already knows of those buyers.
	approvals, errApprovals := d.Postgres.Tasks.ApprovedReleases(ctx, rescued.ids())
	rescued = rescued.where(func(_ reservation.Scope, u worker.Unanswered) bool { return !approvals.Cover(u.ID, u.SentAtMS) })

	errs := []error{err, errApprovals}

	for index, g := range d.groups(rescued, nil) {
		dropped, err := g.tooManyDropped(ctx, checked[index])
		errs = append(errs, err)

		for _, id := range activitiesOf(dropped) {
			errs = append(errs, d.reportDropped(ctx, evaluation, dropped.of(id), open[id]))
		}
	}

	return errors.Join(errs...)
}

// tooManyDropped returns the rescued and the silent reservations of the activities that are over the limits. The group's
// unanswered reservations are the rescued ones. checked is its check for halts, or nil if nobody waits.
func (g *group) tooManyDropped(ctx context.Context, checked *group) (buckets, error) {
	rescued := g.unanswered
	dropped := maps.Clone(rescued)

	g.addUnansweredToCensus()

	if checked != nil {
		for scope, silent := range checked.unanswered.where(isSilent) {
			dropped[scope] = slices.Concat(dropped[scope], silent)
		}

		g.unanswered = checked.unanswered
		g.addUnansweredToCensus()
	}

	if err := g.readStock(ctx, activitiesOf(dropped)...); err != nil {
		return nil, err
	}

	if err := g.readReleases(ctx); err != nil {
		return nil, err
	}

	dropped = dropped.where(func(s reservation.Scope, _ worker.Unanswered) bool { return g.readable(s) })
	over, err := g.overLimit(ctx, dropped)

	reported := map[string]bool{}
	for _, s := range over {
		reported[s.ActivityID] = len(rescued.of(s.ActivityID)) > 0 && (checked == nil || !checked.halting[s.ActivityID])
	}

	return dropped.where(func(s reservation.Scope, _ worker.Unanswered) bool { return reported[s.ActivityID] }), err
}

// reportDropped opens an activity's one task, or adds to the open one.
func (d *Detector) reportDropped(ctx context.Context, evaluation *pgstore.Evaluation, dropped buckets, open pgstore.Task) error {
	ids := dropped.ids()
	slices.Sort(ids)

	report := reservation.TaskReport{
		Kind: taskkind.TaskDroppedMessages, Cause: worker.CauseConsumed, Scope: open.Scope, Count: int(open.Count) + len(ids), Sample: ids,
	}

	for scope := range dropped {
		if tag := scope.Tag(); open.ID == 0 && (report.Scope == "" || tag < report.Scope) {
			report.Scope = tag
		}
	}

	if _, err := evaluation.Report(ctx, pgstore.Findings{Firing: []reservation.TaskReport{report}}); err != nil {
		return err
	}

	d.repeats.forget(activitiesOf(dropped)[0])

	return nil
}
