package pass

import (
	"context"

	"github.com/seckill/reconciler/reservation"
)

// Gate says whether units may be moved now.
type Gate interface {
	Ready(ctx context.Context) error
}

// scopedGate can answer for some scopes alone.
type scopedGate interface {
	ReadyIn(ctx context.Context, scopes []reservation.Scope) error
}

// ReadyIn asks a gate about these scopes, or about all if it cannot tell them apart.
func ReadyIn(ctx context.Context, gate Gate, scopes ...reservation.Scope) error {
	if scoped, ok := gate.(scopedGate); ok {
		return scoped.ReadyIn(ctx, scopes)
	}
	return gate.Ready(ctx)
}
