package sales

import (
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// searchEvery is the pause between two searches for a queue's messages.
const searchEvery = 5 * time.Second

// queue holds the buyers who have neither an order nor a rejection.
type queue struct {
	awaited []undecided
	silent  []undecided // the consumer has passed them over, and no halt keeps them for a resend

	manager    *Manager
	roll       Roll
	messages   map[string]reservation.MessageEvidence // of those that were overdue at the last search
	searchedAt time.Time
}

func (m *Manager) newQueue(r Roll) *queue { return &queue{manager: m, roll: r} }

// read finds the buyers of the versions.
func (q *queue) read(ctx context.Context, versions []ending) error {
	all, err := q.manager.readUndecided(ctx, versions)
	if err != nil {
		return err
	}
	q.awaited, q.silent = slices.DeleteFunc(all, func(u undecided) bool { return !u.expectsOrder() }), nil
	return q.refresh(ctx)
}

// refresh drops the buyers who were answered since, and sorts the others again.
func (q *queue) refresh(ctx context.Context) error {
	left, err := q.manager.unanswered(ctx, slices.Concat(q.awaited, q.silent))
	if err != nil {
		return err
	}
	if overdue, _ := worker.Split(left, (*undecided).overdue); len(overdue) > 0 && time.Since(q.searchedAt) >= searchEvery {
		q.messages = q.roll.searchMessages(ctx, overdue)
		q.searchedAt = time.Now()
		if left, err = q.manager.unanswered(ctx, left); err != nil { // the consumer may have answered during the search
			return err
		}
	}
	halted, err := q.halted(ctx, left)
	q.silent, q.awaited = worker.Split(left, func(u *undecided) bool {
		return q.messages[u.record.MessageID].State == reservation.MessageConsumed && u.overdue() && !halted[u.Scope]
	})
	return err
}

// halted tells in which of the buyers' buckets releases are halted.
func (q *queue) halted(ctx context.Context, buyers []undecided) (map[reservation.Scope]bool, error) {
	halts, err := q.manager.postgres.Tasks.List(ctx, pgstore.TaskFilter{
		States: pgstore.Unresolved, ActivityID: q.roll.ActivityID, Kinds: taskkind.Where(taskkind.Traits.HoldsReleases),
	})
	halted := map[reservation.Scope]bool{}
	for i := range buyers {
		halted[buyers[i].Scope] = false
	}
	for scope := range halted {
		halted[scope] = slices.ContainsFunc(halts, func(t pgstore.Task) bool { return t.Covers(scope) })
	}
	return halted, err
}
