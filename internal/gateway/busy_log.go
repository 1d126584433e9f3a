package gateway

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"

	"go.opentelemetry.io/otel/trace"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/telemetry"
)

// userHasher makes the daemon's hashes if both have the same observe.user_hash_key. The gateway's login may not read the key that
// the daemon otherwise stores in PostgreSQL, so it then derives one from gateway.key, which all instances share.
func userHasher(c config.Config) telemetry.UserHasher {
	derivedKey := telemetry.NewUserHasher(c.Gateway.Key).Hash("the key of user hashes")
	return telemetry.NewUserHasher(cmp.Or(c.UserIDs.UserHashKey, derivedKey))
}

// logBusy logs a sample of the SYSTEM_BUSY answers of each kind. The user appears only as a hash.
func (s *Service) logBusy(ctx context.Context, userID string, busy *client.BusyError) {
	if busy.Kind == client.KindCanceled || errors.Is(busy, context.Canceled) || !s.log.due(busy.Kind) {
		return
	}

	fields := []slog.Attr{slog.Any("", busy), s.users.User(userID)}

	if busy.Scope.ActivityID != "" { // Without the sale, its bucket is unknown.
		fields = append(fields, slog.Int(telemetry.FieldRedisSlot, telemetry.Slot(busy.Scope)))
	}
	if span := trace.SpanContextFromContext(ctx); span.HasTraceID() {
		fields = append(fields, slog.String(telemetry.FieldTraceID, span.TraceID().String()))
	}

	timedOut := errors.Is(busy, context.DeadlineExceeded) || errors.Is(busy, os.ErrDeadlineExceeded)
	if timedOut && busy.Attempts > 0 {
		fields = append(fields,
			slog.String("redis_timeout", s.settings.EffectiveRedisTimeout().String()),
			slog.String("advice", "Redis did not answer in time: check Redis and the network, and raise gateway.redis_timeout if a round trip takes over half of it"))
	}

	s.log.LogAttrs(ctx, slog.LevelWarn, "buyers get SYSTEM_BUSY, and their apps will try again", fields...)
}
