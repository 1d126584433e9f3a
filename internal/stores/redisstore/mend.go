package redisstore

import (
	"context"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// Mendable is what repairs need of the [Store].
type Mendable interface {
	// Change runs the scripts that fill adds to a batch, if the mode allows changes.
	Change(ctx context.Context, fill func(*lua.Batch))
	Apply(ctx context.Context, chains [][]reservation.Effect) [][]reservation.Applied
	// Now returns the time of the scope's node, in milliseconds.
	Now(ctx context.Context, scope reservation.Scope) (int64, error)
	PublishAvailable(ctx context.Context, scopes []reservation.Scope) error
}

// Mender brings a reservation into line with its order: it restores the hash, confirms the order and marks the user.
// Automatic repairs and approvals decide whether to; the Mender knows how. Each call is one batch, and each reply has its own error.
type Mender struct{ Mendable }

// MarkUsers points users' markers at reservations, unless a marker has changed since it was read.
func (m Mender) MarkUsers(ctx context.Context, requests []reservation.MarkRequest) []reservation.MarkReply {
	results := make([]*lua.Result[lua.MarkUserReply], len(requests))
	m.Change(ctx, func(batch *lua.Batch) {
		for i, r := range requests {
			results[i] = batch.MarkUser(r.Scope, lua.MarkUserArgs{ReservationID: r.ID, UserID: r.UserID, Seen: r.Seen})
		}
	})
	replies := make([]reservation.MarkReply, len(requests))
	for i, result := range results {
		r, err := result.Get()
		if replies[i].Err = err; err == nil {
			replies[i] = reservation.MarkReply{Done: r.Code == lua.MarkUserMarked || r.Code == lua.MarkUserAlreadyMarked, Code: r.Code.String()}
		}
	}
	return replies
}

// Confirm returns the scripts that make a reservation ORDER_CREATED although its release was planned. They are those
// of the decision table, which workers and automatic repairs run too.
func Confirm(m reservation.Member, order reservation.OrderEvidence) []reservation.Effect {
	return reservation.Action{Verb: reservation.VerbConfirm}.Effects(m, reservation.ReservationExpiry, order)
}

// MarkOrdered returns the scripts that make an undecided reservation ORDER_CREATED, without naming an order.
func MarkOrdered(m reservation.Member) []reservation.Effect {
	if m.Reservation.Status.Releasing() {
		return Confirm(m, reservation.OrderEvidence{})
	}
	advance := reservation.Action{Verb: reservation.VerbAdvance, Path: reservation.Path(m.Reservation.Status, reservation.StatusOrderCreated)}
	return advance.Effects(m, reservation.ReservationExpiry, reservation.OrderEvidence{})
}
