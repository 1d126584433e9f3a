package stores

import (
	"context"
	"errors"
	"log/slog"
	"sync"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// identity compares PostgreSQL with what passes before met (protocol §1). What
// PostgreSQL itself remembers goes back with a restored volume, and this
// process's memory with a restart, so Redis keeps a sighting too, and a note for
// each scope.
type identity struct {
	postgres *pgstore.Store
	redis    *redisstore.Store
	observes pass.Observing // then nothing is written to Redis
	log      *slog.Logger

	mu   sync.Mutex
	name string // of the server and database as last met: what the sighting is kept under
}

// check compares, and reports whether releases are halted: PostgreSQL is
// another one or went back in time, and what was lost with it has not been
// fenced again. From then on what was read or fenced before has been seen outside
// of PostgreSQL. [pgstore.ErrNoWitness]: it has not. [pgstore.ErrOtherServer]: one
// of the scopes belongs to another server.
func (i *identity) check(ctx context.Context, scopes ...reservation.Scope) (halted bool, err error) {
	return i.compare(ctx, pgstore.ScopeCheck{Scopes: scopes, Refence: true})
}

func (i *identity) compare(ctx context.Context, c pgstore.ScopeCheck) (halted bool, err error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	c.Name, c.Keep = i.name, !i.observes.Now(ctx)
	check, err := i.postgres.CheckScopes(ctx, i.redis, c)
	if check.Server != "" {
		i.name = check.Server
	}
	return check.Halted, err
}

// answering are the scopes whose nodes gave a snapshot. Asking the others for their
// notes would keep every worker waiting.
func answering(scopes []reservation.Scope, snapshots []redisstore.Snapshot) []reservation.Scope {
	var answered []reservation.Scope
	for i, snapshot := range snapshots {
		if snapshot.Err == nil || lua.Classify(snapshot.Err) == lua.ClassData {
			answered = append(answered, scopes[i])
		}
	}
	return answered
}

// reachable are the live scopes whose nodes answer.
func (i *identity) reachable(ctx context.Context) ([]reservation.Scope, error) {
	scopes, err := i.postgres.LiveScopes(ctx)
	if err != nil {
		return nil, err
	}
	return answering(scopes, i.redis.Snapshots(ctx, scopes)), nil
}

// begin is the check of a pass that begins. Without the sighting in Redis the
// pass goes on with what moves no stock: whatever does asks again, and is
// refused.
func (i *identity) begin(ctx context.Context, scopes []reservation.Scope) error {
	_, err := i.compare(ctx, pgstore.ScopeCheck{Scopes: scopes})
	if errors.Is(err, pgstore.ErrNoWitness) {
		i.log.Debug("PostgreSQL was not compared with its last sighting", "error", err)
		return nil
	}
	return err
}
