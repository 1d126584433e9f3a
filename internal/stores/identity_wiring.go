package stores

import (
	"context"
	"log/slog"
	"sync"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// identity detects a failover or restore of PostgreSQL. A restore resets PostgreSQL's own record, and a
// restart resets this process's, so Redis keeps one too.
type identity struct {
	postgres *pgstore.Store
	redis    *redisstore.Store
	observes pass.Observing // then nothing is written to Redis
	log      *slog.Logger

	mu   sync.Mutex
	name string // the server and database last seen; Redis keeps the identity under this name
}

// check reports whether releases are halted because PostgreSQL has changed. Once it has succeeded, the
// loss of any earlier claim is detected.
func (i *identity) check(ctx context.Context, scopes ...reservation.Scope) (halted bool, err error) {
	return i.run(ctx, scopes, RepairGuard{Store: i.postgres, Witness: i.redis}.checkIdentity)
}

// compare is the check at the start of a pass. It leaves fencing again to the job refence.
func (i *identity) compare(ctx context.Context, scopes []reservation.Scope) error {
	_, err := i.run(ctx, scopes, func(ctx context.Context, c pgstore.ScopeCheck) (pgstore.IdentityCheck, error) {
		return i.postgres.CheckScopes(ctx, i.redis, c)
	})
	return err
}

func (i *identity) run(ctx context.Context, scopes []reservation.Scope,
	checker func(context.Context, pgstore.ScopeCheck) (pgstore.IdentityCheck, error),
) (halted bool, err error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	check, err := checker(ctx, pgstore.ScopeCheck{Scopes: scopes, Name: i.name, Keep: !i.observes.Now(ctx)})
	if check.Server != "" {
		i.name = check.Server
	}
	return check.Halted, err
}

// answering are the scopes whose nodes answered. Asking the others again would keep every worker waiting.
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
