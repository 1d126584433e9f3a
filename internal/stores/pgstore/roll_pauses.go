package pgstore

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
)

// AnnounceRollPause records that a roll is about to pause the scopes in Redis. It does not change their state.
func (s Registry) AnnounceRollPause(ctx context.Context, scopes []reservation.Scope, actor, reason string) error {
	return s.write(ctx, "announce the roll's pause", func(tx pgx.Tx) error {
		return auditScopes(ctx, tx, scopes, AuditEntry{
			Actor: actor, Action: "scope_state", Reason: reason,
			Detail: map[string]any{"state": reservation.ScopePaused, "origin": PauseOfRoll, "announced": true},
		})
	})
}

// PausesWithAnnounced is [Registry.Pauses], with the entries of [Registry.AnnounceRollPause] for scopes that are still ACTIVE.
func (s Registry) PausesWithAnnounced(ctx context.Context, scopes []RegisteredScope) (map[reservation.Scope]Pauses, error) {
	asked := slices.Clone(scopes)
	for i, r := range scopes {
		if r.State == reservation.ScopeActive {
			asked[i].State = reservation.ScopePaused
		}
	}
	all, err := s.Pauses(ctx, asked)
	for _, r := range scopes {
		if r.State == reservation.ScopeActive && len(all[r.Scope].WithoutRolls()) > 0 {
			delete(all, r.Scope)
		}
	}
	return all, err
}
