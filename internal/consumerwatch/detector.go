// Package consumerwatch detects a faulty consumer, which takes messages without answering them, while a resend can still help.
//
// It opens and closes release_storm and rejection_storm by the rules in docs/learn/protocol.md, and releases nothing: the
// compensator's gate enforces the halts. Decisions are stored in PostgreSQL, so a restart loses none.
package consumerwatch

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sync/singleflight"

	"github.com/seckill/reconciler/compensator"
	"github.com/seckill/reconciler/fencer"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// Detector is safe for concurrent use.
type Detector struct {
	Redis    *redisstore.Store
	Postgres *pgstore.Store
	Scopes   *stores.Scopes
	Fencer   *fencer.Fencer // its sources of evidence, policy and limits are used
	Limit    func() compensator.MaxRelease

	scans   singleflight.Group // by activity: the fencer's batches overlap
	mu      sync.Mutex
	checked map[string]checked // by activity
}

// buckets holds the unanswered reservations of one activity.
type buckets map[reservation.Scope][]worker.Unanswered

func (b buckets) where(keep func(reservation.Scope, worker.Unanswered) bool) buckets {
	kept := buckets{}
	for scope, all := range b {
		for _, u := range all {
			if keep(scope, u) {
				kept[scope] = append(kept[scope], u)
			}
		}
	}
	return kept
}

func (b buckets) ids() (ids []string) {
	for _, all := range b {
		for _, u := range all {
			ids = append(ids, u.ID)
		}
	}
	return ids
}

func (b buckets) idSet() map[string]bool {
	set := map[string]bool{}
	for _, id := range b.ids() {
		set[id] = true
	}
	return set
}

// reservedAt lists when the reservations were made, oldest first.
func (b buckets) reservedAt() (timesMS []int64) {
	for _, all := range b {
		for _, u := range all {
			timesMS = append(timesMS, u.ReservedAtMS)
		}
	}
	slices.Sort(timesMS)
	return timesMS
}

func (b buckets) count() (n int) {
	for _, all := range b {
		n += len(all)
	}
	return n
}

// Review applies the rules to the result of an early check. An incomplete one can open tasks, but closes no halt.
func (d *Detector) Review(ctx context.Context, seen fencer.Seen) error {
	d.forgetStale()
	tasks, err := d.openTasks(ctx)
	if err != nil {
		return err
	}
	activities := map[string]buckets{}
	for id := range tasks {
		activities[id] = buckets{}
	}
	for scope, unanswered := range seen.Unanswered {
		if activities[scope.ActivityID] == nil {
			activities[scope.ActivityID] = buckets{}
		}
		activities[scope.ActivityID][scope] = unanswered
	}
	var errs []error
	for _, id := range slices.Sorted(maps.Keys(activities)) {
		a := d.activity(id, activities[id], tasks[id])
		conclusive, err := a.haltIfSilent(ctx)
		if err == nil && seen.Complete && conclusive {
			d.remember(a)
			err = a.closeRecovered(ctx)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("check activity %s for silent reservations: %w", id, err))
		}
	}
	return errors.Join(append(errs, d.reviewRejections(ctx, activities, tasks))...)
}

// openTasks returns the unresolved tasks of this package's kinds by activity. Read them before the operators' decisions:
// a halt that is lifted in between would otherwise be reopened.
func (d *Detector) openTasks(ctx context.Context) (map[string][]pgstore.Task, error) {
	tasks, err := d.Postgres.Tasks.List(ctx, pgstore.TaskFilter{States: pgstore.Unresolved, Kinds: []string{haltTask.Kind, rejectionTask.Kind}})
	byActivity := map[string][]pgstore.Task{}
	for _, t := range tasks {
		for _, id := range t.Activities() {
			byActivity[id] = append(byActivity[id], t)
		}
	}
	return byActivity, err
}

// activity is one check of one activity.
type activity struct {
	*Detector

	id         string
	limit      limit
	unanswered buckets
	halts      map[reservation.Scope]pgstore.Task

	released []pgstore.RecentClaim // set by readReleases

	// Set by readStock.
	scopes      []reservation.Scope
	stock       map[reservation.Scope]redisstore.Snapshot
	unreachable map[reservation.Scope]error
}

func (d *Detector) activity(id string, unanswered buckets, tasks []pgstore.Task) *activity {
	a := &activity{Detector: d, id: id, limit: limit{d.Limit()}, unanswered: unanswered, halts: map[reservation.Scope]pgstore.Task{}}
	for _, t := range tasks {
		if scope, err := reservation.ParseTag(t.Scope); err == nil && t.HaltsByLimit() {
			a.halts[scope] = t
		}
	}
	return a
}

func (a *activity) halted(scope reservation.Scope) bool { return a.halts[scope].ID != 0 }

func (a *activity) registered(ctx context.Context) (scopes []reservation.Scope, _ error) {
	all, err := a.Scopes.Registered(ctx)
	for i := range all {
		if all[i].Scope.ActivityID == a.id {
			scopes = append(scopes, all[i].Scope)
		}
	}
	return scopes, err
}

// readStock reads the activity's buckets once. It leaves out unreadable ones, so that they block no others.
func (a *activity) readStock(ctx context.Context) error {
	if a.stock != nil {
		return nil
	}
	scopes, err := a.registered(ctx)
	if err != nil {
		return err
	}
	a.stock = map[reservation.Scope]redisstore.Snapshot{}
	a.unreachable = map[reservation.Scope]error{}
	for i, snapshot := range a.Redis.Snapshots(ctx, scopes) {
		if snapshot.Err == nil && snapshot.Configured() {
			a.scopes = append(a.scopes, scopes[i])
			a.stock[scopes[i]] = snapshot
		} else if snapshot.Unreachable() {
			a.unreachable[scopes[i]] = snapshot.Err
		}
	}
	return nil
}

func (a *activity) readable(scope reservation.Scope) bool {
	_, read := a.stock[scope]
	return read
}
