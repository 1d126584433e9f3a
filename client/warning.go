package client

import (
	"context"
	"errors"
	"log/slog"

	"golang.org/x/time/rate"
)

// warning logs a store's errors that no caller receives, without flooding the log.
type warning struct {
	logger  *slog.Logger
	message string
	pace    rate.Sometimes
}

func newWarning(logger *slog.Logger, message string) *warning {
	return &warning{logger: logger, message: message, pace: rate.Sometimes{Interval: notFoundLogPause}}
}

// report ignores nil, and a caller that has left: that is no fault of the store.
func (w *warning) report(ctx context.Context, err error) {
	if err == nil || errors.Is(err, context.Canceled) {
		return
	}

	w.pace.Do(func() { w.logger.LogAttrs(ctx, slog.LevelWarn, w.message, errorAttr(err)) })
}

// warnings has one warning for each consequence of a failed read.
type warnings struct {
	lostSales, orders, saleEnd, pages *warning
}

func newWarnings(logger *slog.Logger) warnings {
	return warnings{
		lostSales: newWarning(logger, "buyers of a sale that Redis lacks may not learn their outcome, because PostgreSQL cannot tell it: "+
			"check the gateway's login and privileges, that it leads to the primary, and that `reconciler migrate up` has run"),
		orders: newWarning(logger, "winners hear QUEUED until their order is marked in Redis, and lookups may be outdated or get SYSTEM_BUSY, "+
			"because the gateway cannot read the orders: check PostgreSQL, the gateway's login and privileges, and that `reconciler migrate up` has run"),
		saleEnd: newWarning(logger, "NOT_FOUND is not final after a sale, because the gateway cannot read Redis's time: check Redis, and the gateway's permissions"),
		pages:   newWarning(logger, "product pages may show SKUs as UNKNOWN, because a read has failed: check Redis, and the gateway's permissions"),
	}
}
