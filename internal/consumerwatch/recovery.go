package consumerwatch

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// progress is what became of the buyers behind one halt.
type progress struct {
	task     pgstore.Task
	answered int  // of the task's sample
	waiting  bool // some of its buyers still wait, or may
	holds    bool // its bucket has unanswered buyers, who may have come later
	draining bool // some of its buyers have a second try in the consumer's backlog
}

func (p progress) open() bool { return !p.task.Recovered() }

// recovered returns the halts of an incident to close. Falling within the limits is not enough: other buyers' orders,
// an outage of RocketMQ or a partial approval do that too, and save nobody. A halt outlasts its resend, whose buyers
// would otherwise be reported as a new incident.
func recovered(incident []progress, withinLimits bool) []pgstore.Task {
	var drained, empty []pgstore.Task
	var open int
	var named, answered float64
	anyWaiting := false
	for _, p := range incident {
		named += float64(p.task.Count)
		answered += float64(p.task.Count) * float64(p.answered) / float64(len(p.task.Sample))
		if !p.open() {
			continue
		}
		open++
		if !p.draining {
			drained = append(drained, p.task)
		}
		anyWaiting = anyWaiting || p.waiting
		if !p.waiting && !p.holds {
			empty = append(empty, p.task)
		}
	}
	switch {
	case withinLimits && (2*answered > named || !anyWaiting):
		return drained
	case len(empty) == open: // closing the last one would send an all-clear
		return nil
	default:
		return empty
	}
}

// closeAllRecovered closes the halts that protect nobody any more. It needs the result of a complete check.
func (g *group) closeAllRecovered(ctx context.Context, evaluation *pgstore.Evaluation, unclear map[string]bool) error {
	var errs []error
	for _, id := range activitiesOf(g.halts) {
		if unclear[id] {
			continue
		}
		if err := (activity{g, id}).closeRecovered(ctx, evaluation); err != nil {
			errs = append(errs, fmt.Errorf("activity %s: %w", id, err))
		}
	}
	return errors.Join(errs...)
}

func (a activity) closeRecovered(ctx context.Context, evaluation *pgstore.Evaluation) error {
	if err := a.readStock(ctx, a.id); err != nil || slices.Contains(activitiesOf(a.unreachable), a.id) {
		return err
	}
	now, err := a.Postgres.ServerTime(ctx)
	if err != nil {
		return err
	}
	behindHalt := func(s reservation.Scope, u worker.Unanswered) bool {
		return a.halted(s) && u.ReservedAtMS <= a.stock[s].TimeMS-now.Sub(a.halts[s].LastSeenAt).Milliseconds()
	}
	// Later buyers in the consumer's backlog are not at risk.
	left, err := a.undecided(ctx, a.unanswered.of(a.id).where(func(s reservation.Scope, u worker.Unanswered) bool {
		return !u.Queued || u.Resent || behindHalt(s, u)
	}))
	if err != nil {
		return err
	}
	halts, err := a.haltsOfIncident(ctx, now)
	if err != nil {
		return err
	}
	incident, err := a.readProgress(ctx, halts, left, left.where(behindHalt))
	if err != nil || len(recovered(incident, true)) == 0 {
		return err
	}
	within, err := a.withinLimits(ctx, left)
	if err != nil {
		return err
	}
	over := slices.DeleteFunc(recovered(incident, within), func(t pgstore.Task) bool { return !a.readable(scopeOf(t)) })
	_, err = evaluation.Report(ctx, pgstore.Findings{
		Covers: pgstore.Only(over...), Reason: "the reservations have been answered or released; any that remain are within the release limit",
	})
	return err
}

// withinLimits reports whether no bucket of the activity would halt if the reservations that it has left were silent.
func (a activity) withinLimits(ctx context.Context, left buckets) (bool, error) {
	if err := a.readReleases(ctx); err != nil {
		return false, err
	}
	silent := a.silent.where(func(s reservation.Scope, _ worker.Unanswered) bool { return s.ActivityID != a.id })
	maps.Copy(silent, left)
	over, err := a.overLimit(ctx, silent)
	return !slices.ContainsFunc(over, func(s reservation.Scope) bool { return s.ActivityID == a.id }), err
}

// haltsOfIncident returns the open halts, and those that have closed automatically in their time. Without the latter,
// the result would depend on the order in which buyers are answered.
func (a activity) haltsOfIncident(ctx context.Context, now time.Time) ([]pgstore.Task, error) {
	unjudgeable := func(t pgstore.Task) bool { return t.Past || len(t.Sample) == 0 }
	open := slices.DeleteFunc(a.openHalts(), unjudgeable)
	began := now
	for _, t := range open {
		if t.FirstSeenAt.Before(began) {
			began = t.FirstSeenAt
		}
	}
	tags := make([]string, len(a.scopes[a.id]))
	for i, s := range a.scopes[a.id] {
		tags[i] = s.Tag()
	}
	closed, err := a.Postgres.Tasks.DecidedSince(ctx, tags, began)
	closed = slices.DeleteFunc(closed, func(t pgstore.Task) bool { return !t.HaltsByLimit() || !t.Recovered() || unjudgeable(t) })
	return slices.Concat(open, closed), err
}

func scopeOf(halt pgstore.Task) reservation.Scope {
	scope, _ := reservation.ParseTag(halt.Scope) // halts are selected by their bucket
	return scope
}

func (a activity) readProgress(ctx context.Context, halts []pgstore.Task, left, behindHalts buckets) ([]progress, error) {
	fates, err := a.readFates(ctx, halts)
	incident := make([]progress, len(halts))
	for i, t := range halts {
		p := progress{task: t, waiting: len(behindHalts[scopeOf(t)]) > 0, holds: len(left[scopeOf(t)]) > 0}
		p.draining = slices.ContainsFunc(behindHalts[scopeOf(t)], awaitsSecondTry)
		for _, id := range t.Sample {
			p.waiting = p.waiting || fates[id] == fateWaiting
			if fates[id] == fateAnswered {
				p.answered++
			}
		}
		incident[i] = p
	}
	return incident, err
}

// awaitsSecondTry includes expired reservations, since resetting the group's offset leaves no mark on them.
func awaitsSecondTry(u worker.Unanswered) bool {
	return u.Queued && (u.Resent || u.SeenAtMS >= u.ExpiresAtMS)
}

type fate int

const (
	fateWaiting  fate = iota // or unknown
	fateAnswered             // with an order or a rejection
	fateGone                 // without an answer
)

// readFates finds out what became of the reservations that the halts name.
func (a activity) readFates(ctx context.Context, halts []pgstore.Task) (map[string]fate, error) {
	unanswered := a.unanswered.of(a.id).idSet()
	scopes := map[string]reservation.Scope{}
	for _, t := range halts {
		for _, id := range t.Sample {
			scopes[id] = scopeOf(t)
		}
	}
	ids := slices.DeleteFunc(slices.Sorted(maps.Keys(scopes)), func(id string) bool { return unanswered[id] })
	records, err := a.Postgres.Records(ctx, ids)
	if err != nil {
		return nil, err
	}
	rejected, err := a.Postgres.RecordedRejections(ctx, ids)
	if err != nil {
		return nil, err
	}
	fates := map[string]fate{}
	var unclaimed []reservation.Ref
	for _, id := range ids {
		switch r := records[id]; {
		case rejected[id], len(r.Orders) > 0, r.Claim != nil && r.Claim.Outcome != reservation.OutcomeFenced:
			fates[id] = fateAnswered
		case r.Claim != nil:
			fates[id] = fateGone
		case a.readable(scopes[id]):
			unclaimed = append(unclaimed, reservation.Ref{Scope: scopes[id], ID: id})
		}
	}
	return fates, a.readMembers(ctx, unclaimed, func(m reservation.Member) { fates[m.ID] = fateInRedis(m) })
}

// fateInRedis judges a reservation without a claim. A shop's own cleanup job writes none.
func fateInRedis(m reservation.Member) fate {
	switch {
	case m.Malformed != nil:
		return fateWaiting
	case m.Reservation.Status == reservation.StatusRejected:
		return fateAnswered
	case m.Reservation.Status.Terminal(), m.Missing && !m.InExpiry:
		return fateGone
	default:
		return fateWaiting
	}
}
