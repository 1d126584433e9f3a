package gateway

import (
	"context"
	"log/slog"
	"strings"
)

// settingNames rewrites what the errors of package client advise a Go program into what an operator of the service can do.
var settingNames = strings.NewReplacer(
	"Options.QueueWait", "gateway.queue_wait",
	"Options.Orders", "gateway.postgres_url",
	"Options.MaxLookups", "postgres.max_conns",
	"; set Activity.SKUs to refuse those", "",
	"it must be listed in a catalog from NewCatalog", "`reconciler scope roll` opens a version that has one",
)

// adviceHandler applies [settingNames] to the attribute "error" of each line.
type adviceHandler struct{ slog.Handler }

// Handle is part of [slog.Handler].
func (h adviceHandler) Handle(ctx context.Context, record slog.Record) error {
	rewritten := slog.NewRecord(record.Time, record.Level, record.Message, record.PC)
	for attr := range record.Attrs {
		rewritten.AddAttrs(withSettingNames(attr))
	}
	return h.Handler.Handle(ctx, rewritten)
}

func withSettingNames(attr slog.Attr) slog.Attr {
	if err, ok := attr.Value.Any().(error); ok && attr.Key == "error" {
		return slog.String(attr.Key, settingNames.Replace(err.Error()))
	}
	switch value := attr.Value.Resolve(); {
	case value.Kind() == slog.KindGroup:
		members := make([]slog.Attr, 0, len(value.Group()))
		for _, member := range value.Group() {
			members = append(members, withSettingNames(member))
		}
		return slog.GroupAttrs(attr.Key, members...)
	case value.Kind() == slog.KindString && attr.Key == "error":
		return slog.String(attr.Key, settingNames.Replace(value.String()))
	default:
		return attr
	}
}
