package client

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"github.com/seckill/reconciler/lua"
)

// otherCode stands for a stored status that this release does not know.
const otherCode = "OTHER"

// answerCounters has a counter for each code. The map never changes, so the hot path takes no lock.
type answerCounters map[State]prometheus.Counter

func newAnswerCounters(vec *prometheus.CounterVec, call string) answerCounters {
	codes := []State{
		StateQueued, StateOrderCreated, StateReleasing, StateReleased, StateOrderCancelled,
		CodeSystemBusy, CodeInvalidRequest, CodeNotOnSale, CodeNotFound, otherCode,
	}
	for code := lua.ReserveUserAlreadyReserved; code <= lua.ReserveBadArgument; code++ {
		if code != lua.ReserveConfigMissing && code != lua.ReserveInvariantViolation { // buyers hear SYSTEM_BUSY
			codes = append(codes, State(code.String()))
		}
	}
	counters := answerCounters{}
	for _, code := range codes {
		counters[code] = vec.WithLabelValues(call, string(code))
	}
	return counters
}

func (c answerCounters) inc(code State) {
	counter, known := c[code]
	if !known {
		counter = c[otherCode]
	}
	counter.Inc()
}

// Values of the label reason of seckill_sale_not_found_total.
const (
	saleMissing   = "missing"
	saleUnusable  = "unusable"
	saleUnread    = "unread"
	saleNotOnSale = "not_on_sale"
)

// notFoundLogPause keeps a crowd from flooding the log.
const notFoundLogPause = 10 * time.Second

// notFoundReport counts and logs the answers of one reason.
type notFoundReport struct {
	counter prometheus.Counter
	log     rate.Sometimes
}

func newNotFoundReports(vec *prometheus.CounterVec) map[string]*notFoundReport {
	reports := map[string]*notFoundReport{}
	for _, reason := range []string{saleMissing, saleUnusable, saleUnread, saleNotOnSale} {
		reports[reason] = &notFoundReport{counter: vec.WithLabelValues(reason), log: rate.Sometimes{Interval: notFoundLogPause}}
	}
	return reports
}

// notFoundReason is empty unless the error means that the gateway has not found the sale.
func notFoundReason(err error) string {
	busy, isBusy := errors.AsType[*BusyError](err)
	_, absent := errors.AsType[*absentError](err)
	switch {
	case errors.Is(err, ErrNotOnSale):
		return saleNotOnSale
	case !isBusy, busy.Kind != KindScopeUnknown && busy.Kind != KindConfigMissing:
		return ""
	case errors.Is(err, errUnusable):
		return saleUnusable
	case absent, busy.Kind == KindConfigMissing, errors.Is(err, errUndecided):
		return saleMissing
	default:
		return saleUnread
	}
}

func (g *Gateway) countPurchase(ctx context.Context, a *Answer) {
	if a.Err != nil {
		g.countError(ctx, g.metrics.purchases, skuKey{a.Request.ActivityID, a.Request.SKUID}, a.Err)
		return
	}
	g.metrics.purchases.inc(a.State())
}

func (g *Gateway) countError(ctx context.Context, counters answerCounters, sku skuKey, err error) {
	counters.inc(State(ResponseTo(err, "").Code))
	reason := notFoundReason(err)
	if reason == "" {
		return
	}
	report := g.metrics.notFoundReports[reason]
	report.counter.Inc()
	if reason == saleNotOnSale { // a stale link is no trouble
		return
	}
	report.log.Do(func() {
		g.o.Logger.LogAttrs(ctx, slog.LevelWarn, "buyers are turned away from a sale that the gateway cannot find: check its Redis, its key prefix and `reconciler status`",
			slog.String("reason", reason), slog.String("activity_id", fmt.Sprintf("%.140s", sku.activityID)),
			slog.String("sku_id", fmt.Sprintf("%.140s", sku.skuID)), errorAttr(err))
	})
}
