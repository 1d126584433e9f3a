package monitor

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/observe"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/repair"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// ChangeLog is a Redis store that logs one line for each change that moves stock or overrides a planned
// release. Ordinary transitions are logged at level debug.
type ChangeLog struct {
	*redisstore.Store
	log   *slog.Logger
	users observe.UserHasher
}

// LogChanges wraps a store in a [ChangeLog].
func (m *Monitor) LogChanges(store *redisstore.Store) ChangeLog {
	return ChangeLog{store, m.log, m.stores.Users}
}

// Apply is part of [pass.Effects].
func (e ChangeLog) Apply(ctx context.Context, chains [][]reservation.Effect) [][]reservation.Applied {
	began := time.Now()
	applied := e.Store.Apply(ctx, chains)
	took := time.Since(began)
	for _, chain := range applied {
		for _, one := range chain {
			e.logEffect(ctx, one, took)
		}
	}
	return applied
}

// logEffect logs a change. took is the duration of its whole batch.
func (e ChangeLog) logEffect(ctx context.Context, a reservation.Applied, took time.Duration) {
	var message string
	level := slog.LevelDebug
	switch {
	case a.Result == reservation.Refused && a.Code == "INVARIANT_VIOLATION":
		level, message = slog.LevelError, "stock does not add up: the unit was not given back"
	case a.Result != reservation.Changed:
		return
	case a.Effect.Op == reservation.OpCompensate:
		level, message = slog.LevelInfo, "unit given back"
	case a.Effect.Op == reservation.OpReturn:
		level, message = slog.LevelInfo, "unit of a cancelled order returned"
	case a.Effect.Op == reservation.OpConfirm:
		level, message = slog.LevelInfo, "order confirmed against a planned release"
	case a.Effect.Op == reservation.OpTransition:
		message = "reservation advanced"
	default:
		return
	}
	if !e.log.Enabled(ctx, level) {
		return
	}
	attrs := e.reservationFields(a.Effect.ID, a.Effect.UserID, a.Status)
	if a.Effect.Reason != "" {
		attrs = append(attrs, slog.String("reason", a.Effect.Reason))
	}
	e.line(ctx, level, message, a.Effect.Scope, a.Code, took, attrs...)
}

// RestoreOrders is part of [reconcile.Mender].
func (e ChangeLog) RestoreOrders(ctx context.Context, requests []reconcile.RestoreRequest) []reconcile.RestoreReply {
	began := time.Now()
	replies := repair.Mender{Redis: e.Store}.RestoreOrders(ctx, requests)
	took := time.Since(began)
	for i, r := range replies {
		if r.Done && r.Code != lua.RestoreExists.String() {
			attrs := e.reservationFields(requests[i].ID, requests[i].Order.UserID, reservation.StatusOrderCreated)
			e.line(ctx, slog.LevelInfo, "reservation restored", requests[i].Scope, r.Code, took, attrs...)
		}
	}
	return replies
}

// MarkUsers is part of [reconcile.Mender]. It moves no stock, so it logs nothing.
func (e ChangeLog) MarkUsers(ctx context.Context, requests []reconcile.MarkRequest) []reconcile.MarkReply {
	return repair.Mender{Redis: e.Store}.MarkUsers(ctx, requests)
}

// MoveUnits is part of [transfer.Stocks].
func (e ChangeLog) MoveUnits(ctx context.Context, moves []transfer.Move) []transfer.Outcome {
	began := time.Now()
	outcomes := e.Store.MoveUnits(ctx, moves)
	took := time.Since(began)
	for i, o := range outcomes {
		if m := moves[i]; o.Changed {
			e.line(ctx, slog.LevelInfo, "units moved between buckets", m.Scope, o.Code, took,
				slog.String("transfer_id", m.TransferID), slog.String("leg", string(m.Leg)), slog.Int64("target", m.Target))
		}
	}
	return outcomes
}

func (e ChangeLog) reservationFields(id, userID string, status reservation.Status) []slog.Attr {
	attrs := []slog.Attr{
		slog.String(observe.FieldReservationID, id), slog.String(observe.FieldMessageID, reservation.MessageID(id)),
		slog.String(observe.FieldReservationStatus, string(status)),
	}
	if userID != "" {
		attrs = append(attrs, e.users.User(userID))
	}
	return attrs
}

func (e ChangeLog) line(ctx context.Context, level slog.Level, message string, s reservation.Scope, code string, took time.Duration, more ...slog.Attr) {
	attrs := append(slices.Clone(more),
		observe.Scope(s), slog.Int(observe.FieldRedisSlot, observe.Slot(s)), slog.String(observe.FieldRedisNode, e.NodeOf(ctx, s)),
		slog.String(observe.FieldLuaCode, code), slog.Float64(observe.FieldLatencyMS, float64(took.Microseconds())/1000))
	if id := observe.TraceID(ctx); id != "" {
		attrs = append(attrs, slog.String(observe.FieldTraceID, id))
	}
	e.log.LogAttrs(ctx, level, message, attrs...)
}
