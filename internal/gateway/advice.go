package gateway

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/advice"
)

// adviceHandler logs each [advice.Error] in its wording for the service.
type adviceHandler struct{ slog.Handler }

// Handle is part of [slog.Handler].
func (h adviceHandler) Handle(ctx context.Context, record slog.Record) error {
	reworded := slog.NewRecord(record.Time, record.Level, record.Message, record.PC)
	for attr := range record.Attrs {
		reworded.AddAttrs(forService(attr))
	}

	return h.Handler.Handle(ctx, reworded)
}

func forService(attr slog.Attr) slog.Attr {
	err, _ := attr.Value.Any().(error)
	advised, ok := errors.AsType[*advice.Error](err)
	if !ok {
		return attr
	}

	// The errors around it name the request and the sale, so their text is kept.
	text := strings.ReplaceAll(err.Error(), advised.ForLibrary, advised.ForService)

	value := attr.Value.Resolve()
	if value.Kind() != slog.KindGroup {
		return slog.String(attr.Key, text)
	}

	// A client.BusyError logs itself as several fields.
	fields := slices.Clone(value.Group())
	for i := range fields {
		if fields[i].Key == "error" {
			fields[i].Value = slog.StringValue(text)
		}
	}

	return slog.GroupAttrs(attr.Key, fields...)
}
