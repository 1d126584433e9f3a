package approval

import (
	"context"
	"errors"
	"fmt"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// restorable proposes to rebuild the lost hash of a reservation that has an order.
func (s subject) restorable() (Action, texts.Text) {
	if order := s.record.Orders[0]; order.RequestID == "" || order.UserID == "" {
		return None, texts.Named(texts.Cause("order_names_nobody"), reservation.TaskRestoreImpossible)
	}
	if s.wasReleased {
		return RestoreReleased, texts.Text{}
	}
	return Restore, texts.Text{}
}

// restore carries out results that all have the same action: [Restore], [RestoreReleased] or [TakeUnit].
// Like a repair, it transfers missing units from other buckets if transfer.fill_deficit allows that.
func (a *Approver) restore(ctx context.Context, w *work, results []*Result) {
	withoutUnit := a.restoreInBucket(ctx, w, results)
	if len(withoutUnit) == 0 || a.Config.Transfer.FillDeficit != config.FillAuto {
		return
	}
	moved, err := a.keeper().Filler().FillDeficit(ctx, w.plan.Scope, int64(len(withoutUnit)))
	if moved > 0 {
		withoutUnit = a.restoreInBucket(ctx, w, withoutUnit)
	}
	if _, refused := errors.AsType[*transfer.RefusedError](err); err == nil || refused {
		return
	}
	for _, r := range withoutUnit {
		r.failed(fmt.Errorf("transfer a unit from another bucket: %w", err))
	}
}

// restoreInBucket runs the script once per result, and returns those for which the bucket had no unit.
func (a *Approver) restoreInBucket(ctx context.Context, w *work, results []*Result) (withoutUnit []*Result) {
	mender := redisstore.Mender{Mendable: a.Redis}
	restore := mender.Restore
	if results[0].Action == RestoreReleased {
		restore = mender.RestoreReleased
	}
	requests := make([]reservation.RestoreRequest, len(results))
	for i, r := range results {
		s := w.subjects[r.ID]
		order := s.record.Orders[0]
		if r.Action == TakeUnit { // the script compares request and user with the hash, which exists
			restore, order.RequestID, order.UserID = mender.TakeUnits, s.Reservation.RequestID, s.Reservation.UserID
		}
		requests[i] = reservation.RestoreRequest{Ref: reservation.Ref{Scope: r.Scope, ID: r.ID}, Order: order}
	}
	soldOut := false
	for i, reply := range restore(ctx, requests) {
		results[i].restored(reply)
		if reply.Err == nil && reply.Code == lua.RestoreDeficit {
			withoutUnit = append(withoutUnit, results[i])
		}
		soldOut = soldOut || reply.Err == nil && reply.Code == lua.RestoreWithUnit && reply.Available == 0
	}
	if soldOut {
		_ = a.Redis.PublishSoldOut(ctx, w.plan.Scope) // best effort
	}
	return withoutUnit
}

func (r *Result) restored(reply redisstore.Restored) {
	switch {
	case reply.Err != nil:
		r.failed(reply.Err)
	case reply.Code == lua.RestoreWithUnit:
		r.set(Applied, texts.Say("approval.unit_taken"))
		if marker := reply.PreviousMarker; marker != "" && marker != r.ID {
			r.Detail = texts.Clauses(r.Detail, texts.Say("approval.other_marker", "id", marker))
		}
	case reply.Code == lua.RestoreHashOnly && reply.Status == reservation.StatusReleased:
		r.set(Applied, texts.Say("approval.released_again"))
	case reply.Code == lua.RestoreHashOnly:
		r.set(Applied, texts.Say("approval.still_deducted"))
	case reply.Code == lua.RestoreExists:
		r.set(Moved, texts.Say("approval.exists", "status", reply.Status))
	case reply.Code == lua.RestoreDeficit:
		r.set(Refused, texts.Say("approval.deficit"))
	default:
		r.set(Refused, refusal("restore", reply.Code))
	}
}
