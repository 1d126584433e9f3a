package inspect

import (
	"cmp"
	"context"
	"time"

	"github.com/seckill/reconciler/fencer"
	"github.com/seckill/reconciler/scanner"

	"github.com/seckill/reconciler/internal/mode"
	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/reservation"
)

// Status is the live state of the installation. What could not be read is listed in Incomplete.
type Status struct {
	Lease      pgstore.LeaseHolder
	Mode       mode.State
	Jobs       []pgstore.Job
	Halts      []pgstore.Task // open tasks that hold back releases
	NotReady   string         // why nothing may be released, if so
	Tasks      []pgstore.Task // all open tasks
	Backlogs   []redisstore.Backlog
	Waiting    []pass.Counted // undecided reservations by row, verb and cause
	Looked     int            // reservations that Waiting counts
	Truncated  bool           // there are more than it looked at
	Incomplete []string
}

// Status reads the state. most bounds how many undecided reservations it looks at.
func (i *Inspector) Status(ctx context.Context, most int) (Status, error) {
	var s Status
	var err error
	if s.Lease, err = i.Stores.Postgres.LeaseHolder(ctx, pgstore.LeaseDaemon); err != nil {
		return s, err
	}
	s.Mode = i.Stores.Mode.Now(ctx)
	if s.Jobs, err = i.Stores.Postgres.Jobs(ctx); err != nil {
		return s, err
	}
	if s.Tasks, err = i.Stores.Postgres.Tasks(ctx, pgstore.TaskFilter{States: pgstore.Unresolved}); err != nil {
		return s, err
	}
	if s.Halts, err = i.Stores.Postgres.Halts(ctx); err != nil {
		return s, err
	}
	if err = i.Stores.Postgres.FenceReady(ctx); err != nil {
		s.NotReady = err.Error()
	}
	if err = i.Stores.Postgres.MustDecide(ctx, i.Stores.Redis); err != nil {
		s.NotReady = err.Error()
	}
	registered, err := i.Stores.Postgres.Scopes(ctx, pgstore.ScopeFilter{Live: true})
	if err != nil {
		return s, err
	}
	scopes := pgstore.ScopesOf(registered)
	s.Backlogs = i.Stores.Redis.Backlogs(ctx, scopes)
	for _, b := range s.Backlogs {
		if b.Err != nil {
			s.Incomplete = append(s.Incomplete, b.Err.Error())
		}
	}
	i.countWaiting(ctx, scopes, most, &s)
	return s, nil
}

// countWaiting decides all members of reservation_expiry, which holds every undecided reservation.
func (i *Inspector) countWaiting(ctx context.Context, scopes []reservation.Scope, most int, s *Status) {
	reader := fencer.Fencer{
		Worker:   pass.Worker{Claims: i.Stores.Postgres, Policy: i.Config.Policy},
		Messages: i.Stores.Evidence, Resender: cmp.Or(i.Sends, &scanner.Dispatcher{}),
	}
	walk := pass.Walk{Index: reservation.ReservationExpiry, All: true}
	tally := pass.NewTally()
	limits := pass.Limits{Batch: i.Config.Fencer.Batch, Items: most, Time: statusLimit}
	walk.Each(ctx, i.Stores.Redis, scopes, limits, tally, func(ctx context.Context, pages []reservation.Page) {
		for _, in := range reader.Inputs(ctx, pages, tally) {
			pass.Decide(in, reservation.ReservationExpiry, tally)
		}
	})
	if err := tally.Err(); err != nil {
		s.Incomplete = append(s.Incomplete, err.Error())
	}
	s.Waiting, s.Looked = tally.Sorted(), tally.Seen
	s.Truncated = !tally.Complete && tally.Seen >= most
}

const statusLimit = 20 * time.Second

// Waiting is the part of [Inspector.Status] that counts what undecided reservations wait for.
func (i *Inspector) Waiting(ctx context.Context, scopes []reservation.Scope, most int) Status {
	var s Status
	i.countWaiting(ctx, scopes, most, &s)
	return s
}
