package redisstore

import (
	"context"
	"sync"
	"time"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// SchemaVersion is the schema_version of rebuilt hashes.
const SchemaVersion = 1

// restoredTTL is a reservation's default time to live. An order does not say what the real one was.
const restoredTTL = 15 * time.Minute

// Restored is the reply of restore.lua, or the reason why there is none.
type Restored struct {
	lua.RestoreReply
	Err error
}

// Restore rebuilds lost reservations from their orders. Only an active order can take a unit.
func (m Mender) Restore(ctx context.Context, requests []reservation.RestoreRequest) []Restored {
	return m.restore(ctx, requests, lua.RestoreActive, lua.RestoreCancelled)
}

// TakeUnits turns RELEASED reservations with an active order into ORDER_CREATED, and takes a unit for each.
// It needs a person's approval.
func (m Mender) TakeUnits(ctx context.Context, requests []reservation.RestoreRequest) []Restored {
	return m.restore(ctx, requests, lua.RestoreOperator, lua.RestoreCancelled)
}

// RestoreReleased rebuilds lost reservations that were RELEASED although they have an order. No stock moves.
func (m Mender) RestoreReleased(ctx context.Context, requests []reservation.RestoreRequest) []Restored {
	return m.restore(ctx, requests, lua.RestoreReleased, lua.RestoreReleased)
}

func (m Mender) restore(ctx context.Context, requests []reservation.RestoreRequest, ifActive, ifCancelled lua.RestoreMode) []Restored {
	replies := make([]Restored, len(requests))
	results := map[int]*lua.Result[lua.RestoreReply]{}
	createdAt := m.creationTimes(ctx)
	m.Change(ctx, func(batch *lua.Batch) {
		for i, r := range requests {
			at, err := createdAt(r)
			if err != nil {
				replies[i].Err = err
				continue
			}
			mode := ifCancelled
			if r.Order.Active {
				mode = ifActive
			}
			results[i] = batch.Restore(r.Scope, restoreArgs(r, at, mode))
		}
	})
	for i, result := range results {
		replies[i].RestoreReply, replies[i].Err = result.Get()
	}
	return replies
}

func restoreArgs(r reservation.RestoreRequest, createdAtMS int64, mode lua.RestoreMode) lua.RestoreArgs {
	return lua.RestoreArgs{
		ReservationID: r.ID, RequestID: r.Order.RequestID, UserID: r.Order.UserID, OrderID: r.Order.OrderID, MessageID: reservation.MessageID(r.ID),
		ReservedAtMS: createdAtMS, ExpiresAtMS: createdAtMS + restoredTTL.Milliseconds(), SchemaVersion: SchemaVersion, Mode: mode,
	}
}

// creationTimes returns a function that dates orders. If a shop's view has no created_at, the node's clock stands in.
// Each node is asked at most once.
func (m Mender) creationTimes(ctx context.Context) func(reservation.RestoreRequest) (int64, error) {
	clocks := map[reservation.Scope]func() (int64, error){}
	return func(r reservation.RestoreRequest) (int64, error) {
		if !r.Order.CreatedAt.IsZero() {
			return r.Order.CreatedAt.UnixMilli(), nil
		}
		if clocks[r.Scope] == nil {
			clocks[r.Scope] = sync.OnceValues(func() (int64, error) { return m.Now(ctx, r.Scope) })
		}
		return clocks[r.Scope]()
	}
}

// RestoreOrders is [Mender.Restore] with the replies that a comparison reports.
func (m Mender) RestoreOrders(ctx context.Context, requests []reservation.RestoreRequest) []reservation.RestoreReply {
	replies := make([]reservation.RestoreReply, len(requests))
	for i, r := range m.Restore(ctx, requests) {
		if replies[i].Err = r.Err; r.Err == nil {
			replies[i] = reservation.RestoreReply{
				Done:    r.Code == lua.RestoreWithUnit || r.Code == lua.RestoreHashOnly || r.Code == lua.RestoreExists,
				Deficit: r.Code == lua.RestoreDeficit, Code: r.Code.String(), Available: r.Available,
			}
		}
	}
	return replies
}
