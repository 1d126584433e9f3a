package sales

import (
	"context"
	"slices"

	"github.com/seckill/reconciler/internal/stores"
)

// Hold keeps the daemon from changing the chosen buckets. A bucket that is held keeps its first hold.
func (m *Manager) Hold(ctx context.Context, r StateRequest) (StateChange, error) {
	return m.setHold(ctx, r, true)
}

// Unhold undoes [Manager.Hold].
func (m *Manager) Unhold(ctx context.Context, r StateRequest) (StateChange, error) {
	return m.setHold(ctx, r, false)
}

func (m *Manager) setHold(ctx context.Context, r StateRequest, held bool) (change StateChange, err error) {
	if change.Chosen, err = m.Choose(ctx, r.Choice); err != nil {
		return change, err
	}

	change.AlreadySo = !slices.ContainsFunc(change.buckets(), func(b stores.LiveBucket) bool { return (b.Hold != nil) != held })
	if err := r.review(ctx, m, r, change); err != nil || r.DryRun {
		return change, err
	}

	if held {
		return change, m.postgres.Registry.HoldScopes(ctx, change.Scopes(), r.Actor, r.Reason)
	}

	return change, m.postgres.Registry.UnholdScopes(ctx, change.Scopes(), r.Actor, r.Reason)
}
