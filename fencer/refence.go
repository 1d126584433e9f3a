package fencer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/pgauthority"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// Released finds the scopes' reservations that are released, or about to be.
type Released interface {
	pgauthority.Released
	pgauthority.Releasing
	ReleaseTraces(ctx context.Context, scopes []reservation.Scope) []pgauthority.Traces
}

// Quotas compares the versions' journals with Redis. Where Redis may have more units, the quota is unknown and not enforced.
type Quotas interface {
	CompareQuotas(ctx context.Context) error
	CompareUnknownQuotas(ctx context.Context) error
}

// Registered compares the registry with what Redis sells.
type Registered interface {
	// Unregistered returns bucket 0 of each version that is in Redis but not in the registry.
	Unregistered(ctx context.Context) (lacking []reservation.Scope, failures []error)
}

// ChangedPostgres is the halt that a changed PostgreSQL sets.
type ChangedPostgres interface {
	// ChangedTasks returns the open postgres_changed tasks, each with the time of its last report.
	ChangedTasks(ctx context.Context) (map[int64]time.Time, error)
	// LiftChanged checks the identity again and resolves the tasks that were not reported again.
	LiftChanged(ctx context.Context, tasks map[int64]time.Time, refenced int) error
}

// Refencer lifts the halt after a failover or restore of PostgreSQL. Claims may be lost, so it fences
// every REJECTED, RELEASE_PENDING and RELEASED reservation again. If an order got a released unit first, it opens a task.
// A scope that is done may release while others are not: see [Refencer.Waiting]. Stock adjustments may be lost too, so it
// then compares the quotas. After a promotion, new orders wait for all that.
//
// Held scopes are included, since a fence changes nothing in Redis. Of a lost scope it fences what is
// left. That scope stays halted ([pgauthority.NotRefenced]), because its data may come back.
type Refencer struct {
	Observe    worker.Observing
	Claims     pgauthority.Claims
	Changed    ChangedPostgres
	Released   Released
	Registered Registered
	Quotas     Quotas
	Scopes     worker.Scopes
	Tasks      worker.Tasks

	// CatchUp, if set, gives the registry what it has lost and Redis still has. If that fails, the halt stays.
	// It reports whether it has registered a version.
	CatchUp func(context.Context) (registered bool, _ error)

	// Lanes is how many scopes are walked at once. With more than one, the ports must be safe for concurrent use.
	Lanes int

	// Progress so far. A pass that runs out of time is continued, unless PostgreSQL changes again.
	mu         sync.Mutex
	done       map[reservation.Scope]bool
	doneFor    map[int64]time.Time
	registered bool // the last pass found every version of Redis in the registry
	refenced   int
}

// DoneLifted counts the postgres_changed tasks whose work a pass has finished.
const DoneLifted = "lifted"

// Pass resolves an open postgres_changed task once all scopes are done and PostgreSQL has not changed again.
// Without one, it only compares the unknown quotas. Calls must not overlap.
func (r *Refencer) Pass(ctx context.Context) (*worker.Tally, error) {
	tally := worker.NewTally()
	tasks, err := r.Changed.ChangedTasks(ctx)
	if err != nil || r.Observe.Now(ctx) {
		return tally, err
	}
	if len(tasks) == 0 {
		return tally, r.Quotas.CompareUnknownQuotas(ctx)
	}

	if tasks, err = r.catchUp(ctx, tasks, tally); err != nil {
		return tally, err
	}
	caughtUp := tally.Err() == nil

	workable, err := r.Scopes.Workable(ctx)
	if err != nil {
		return tally, fmt.Errorf("list scopes: %w", err)
	}
	r.begin(tasks, r.allRegistered(ctx, tally) && caughtUp)
	present, lost := sortScopes(workable, tally)
	present, lost = r.notDone(present), r.notDone(lost)
	halted := worker.Finish(ctx, r.Tasks, tally) // a scope's own halt must exist before the general one ends for it
	r.walk(ctx, r.plan(ctx, present, lost), halted, tally)
	if err := tally.Err(); err != nil {
		return tally, err
	}

	if err := r.Quotas.CompareQuotas(ctx); err != nil {
		return tally, err
	}
	if err := r.Changed.LiftChanged(ctx, tasks, r.refenced); err != nil {
		return tally, fmt.Errorf("lift the halt of the changed PostgreSQL: %w", err)
	}
	tally.Did(DoneLifted, len(tasks))
	return tally, nil
}

// catchUp returns the tasks as they are afterwards. The authority record of a version that it has registered reports
// the change again, which must not cost the waiting orders another pass.
func (r *Refencer) catchUp(ctx context.Context, tasks map[int64]time.Time, tally *worker.Tally) (map[int64]time.Time, error) {
	if r.CatchUp == nil {
		return tasks, nil
	}

	registered, err := r.CatchUp(ctx)
	tally.Failed(err)
	if !registered {
		return tasks, nil
	}

	return r.Changed.ChangedTasks(ctx)
}

// Waiting returns those of the scopes whose releases must still wait. changes are the open postgres_changed tasks
// as [ChangedPostgres] has them, read just now: if one was reported again, the new fences may be lost too.
// It is safe to call during a pass.
func (r *Refencer) Waiting(changes map[int64]time.Time, scopes []reservation.Scope) []reservation.Scope {
	r.mu.Lock()
	defer r.mu.Unlock()
	current := r.registered && maps.EqualFunc(changes, r.doneFor, time.Time.Equal)
	return slices.DeleteFunc(slices.Clone(scopes), func(s reservation.Scope) bool { return current && r.done[s] })
}

func (r *Refencer) begin(tasks map[int64]time.Time, registered bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.registered = registered; !maps.EqualFunc(tasks, r.doneFor, time.Time.Equal) {
		r.done, r.doneFor, r.refenced = map[reservation.Scope]bool{}, tasks, 0
	}
}

// notDone needs no lock: only the pass itself writes.
func (r *Refencer) notDone(scopes []reservation.Scope) []reservation.Scope {
	return slices.DeleteFunc(scopes, func(s reservation.Scope) bool { return r.done[s] })
}

// scopeWalk is a scope with what may have to be fenced in it.
type scopeWalk struct {
	scope reservation.Scope
	pgauthority.Traces
}

// plan returns the scopes that have to be walked. The others are done: a release and its count are one step.
func (r *Refencer) plan(ctx context.Context, present, lost []reservation.Scope) (walks []scopeWalk) {
	traces := r.Released.ReleaseTraces(ctx, present)

	r.mu.Lock()
	defer r.mu.Unlock()

	for i, scope := range present {
		if traces[i] == (pgauthority.Traces{}) {
			r.done[scope] = true
		} else {
			walks = append(walks, scopeWalk{scope, traces[i]})
		}
	}

	for _, scope := range lost {
		walks = append(walks, scopeWalk{scope, pgauthority.Traces{Released: true, Undecided: true}})
	}

	return walks
}

// walk fences the scopes again. If keep is set, each is done as soon as its own tasks are stored.
func (r *Refencer) walk(ctx context.Context, walks []scopeWalk, keep bool, tally *worker.Tally) {
	queue := make(chan scopeWalk, len(walks))
	for _, w := range walks {
		queue <- w
	}
	close(queue)

	worker.SideBySide(min(r.Lanes, len(walks)), func() {
		for w := range queue {
			own := r.restore(ctx, w)
			worker.Finish(ctx, r.Tasks, own)

			r.mu.Lock()
			r.done[w.scope] = keep && own.Err() == nil
			r.refenced += own.Done[pgauthority.DoneRefenced]
			tally.Seen += own.Seen
			tally.Did(pgauthority.DoneRefenced, own.Done[pgauthority.DoneRefenced])
			tally.Failed(own.Err())
			r.mu.Unlock()
		}
	})
}

// restore takes the releasing reservations first, so that it also meets one that is released meanwhile.
func (r *Refencer) restore(ctx context.Context, w scopeWalk) *worker.Tally {
	tally := worker.NewTally()
	fences := pgauthority.Fences{Claims: r.Claims, Released: r.Released}

	if w.Undecided {
		tally.Failed(fences.RestoreReleasing(ctx, w.scope, r.Released, tally))
	}
	if w.Released {
		tally.Failed(fences.Restore(ctx, w.scope, tally))
	}

	return tally
}

// allRegistered looks for versions that the registry still lacks. With one, the halt stays for all
// scopes until `sale import` registers it. They are fenced meanwhile.
func (r *Refencer) allRegistered(ctx context.Context, tally *worker.Tally) bool {
	lacking, failures := r.Registered.Unregistered(ctx)
	for _, err := range failures {
		tally.Failed(fmt.Errorf("look for unregistered versions: %w", err))
	}
	for _, scope := range lacking {
		tally.Task(scope, reservation.TaskUnregisteredScope, reservation.CauseOnSale, "")
		tally.Failed(fmt.Errorf("version %d of SKU %s is in Redis and not registered: releases stay halted until `reconciler sale import` has registered it",
			scope.Version, scope.SKUID))
	}
	return len(lacking)+len(failures) == 0
}

// sortScopes returns the scopes that Redis has, and those that it has lost. It notes the halts of the lost ones.
func sortScopes(workable worker.Workable, tally *worker.Tally) (present, lost []reservation.Scope) {
	for _, scope := range workable.Missing {
		tally.Task(scope, reservation.TaskConfigMissing, reservation.CauseRedisLostIt, "")
	}
	lost = slices.Concat(workable.Missing, workable.Abandoned, workable.HeldMissing)
	for _, scope := range lost {
		tally.Task(scope, reservation.TaskReleaseStorm, pgauthority.NotRefenced, "")
	}
	// A scope that did not answer may be lost. It would then seem to have released nothing.
	return slices.DeleteFunc(slices.Concat(workable.Scopes, workable.Held), func(scope reservation.Scope) bool {
		err := workable.Unanswered[scope]
		if err != nil {
			tally.Failed(fmt.Errorf("cannot tell whether Redis still has %s: %w", scope, err))
		}
		return err != nil
	}), lost
}
