package client_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/devstack/faultproxy"
	"github.com/seckill/reconciler/internal/devstack/metricstest"
	"github.com/seckill/reconciler/lua"
)

// hotPath are the metrics that a gateway exports.
// bucket_remaining_variance is the daemon's, which sees all buckets of a version.
var hotPath = []string{
	"reserve_lua_duration", "reserve_lua_rc", "reserve_lua_error_total", "redis_timeout_total", "redis_outcome_unknown_total",
	"redis_pool_wait_seconds", "local_soldout_reject_total", "redis_soldout_total", "soldout_false_positive_total",
	"soldout_invalidation_delay", "bucket_qps", "bucket_lua_p99", "bucket_available", "bucket_soldout_time",
}

// TestMetricsPage compares the pages with what a gateway exports that has met
// each kind of outcome, in both directions: name, type and labels. What counts
// outcomes has counted some.
func TestMetricsPage(t *testing.T) {
	t.Parallel()
	s := on(t, "standalone", 1, 2)
	g := s.gateway(s.connect(), client.Options{Budget: time.Second, Cooldown: never})
	exported := s.everyOutcome(g)

	page := metricstest.Client(t)
	page.Check(t, exported, s.ActivityID, "alice", "bob")
	if missing := page.Missing(exported, func(metricstest.Documented) bool { return true }); len(missing) > 0 {
		t.Errorf("documented and not exported: %v", missing)
	}
	for name, family := range exported {
		if waits := strings.HasPrefix(name, "seckill_redis_pool_wait"); sum(family) == 0 && !waits {
			t.Errorf("%s is still 0", name)
		}
	}
	units := regexp.MustCompile(`^(_seconds)?(_total)?$`)
	for _, name := range hotPath {
		if !slices.ContainsFunc(page.Names(), func(exported string) bool {
			rest, named := strings.CutPrefix(exported, "seckill_"+name)
			return named && units.MatchString(rest)
		}) {
			t.Errorf("%s is not exported", name)
		}
	}
}

// everyOutcome has the gateway of a sale of two units in one bucket meet each
// kind of outcome that its metrics tell apart, and returns them.
func (s *sale) everyOutcome(g *client.Gateway) (exported map[string]*dto.MetricFamily) {
	s.t.Helper()
	ctx := s.t.Context()
	reserve := func(user, request string) client.Result { // idle the local marker
		click := s.click(user)
		click.RequestID, click.Retry = request, true
		r, _ := g.Reserve(ctx, click) // some of them are refused
		return r
	}
	until := func(what string, done func() bool) {
		eventually(s.t, func() string {
			if done() {
				return ""
			}
			return what
		})
	}
	// Within a budget, a busy machine may lose a reply: it is asked until it comes.
	until("the first unit is not taken", func() bool { return reserve("alice", "q-alice").Accepted() })
	until("no replay", func() bool { return reserve("alice", "q-alice").Replay })
	until("no second request", func() bool { return reserve("alice", "q-other").Code == lua.ReserveUserAlreadyReserved })
	var last client.Result
	until("the last unit is not taken", func() bool { last = reserve("bob", "q-bob"); return last.Accepted() })
	n := 0
	late := func() string { n++; return fmt.Sprintf("late-%d", n) }
	until("Redis is not sold out", func() bool { return reserve(late(), fmt.Sprintf("q-late-%d", n)).Code == lua.ReserveSoldOut })
	until("the marker never answers", func() bool { r, _ := g.Reserve(ctx, s.click(late())); return r.Local })

	s.release(last)
	s.noticeEndsMarker(g, last.Scope)

	until("no reply is lost", func() bool {
		s.wire.set(faultproxy.Faults{})
		reserve("alice", "q-alice") // leaves a connection: without one, nothing is sent whose reply could be lost
		s.wire.set(faultproxy.Faults{DropReplies: true})
		reserve("carol", "q-carol")
		return value(s.t, g, "seckill_redis_timeout_total") > 0 && value(s.t, g, "seckill_redis_outcome_unknown_total") > 0
	})
	s.wire.set(faultproxy.Faults{})

	s.must(s.rdb.HIncrBy(ctx, last.Scope.StockKey(), "available", 5).Err())
	until("the SKU is not stopped", func() bool { reserve("dave", "q-dave"); return len(g.Stopped()) == 1 })

	until("no second goes by", func() bool { // with requests in it, which a later look may not see any more
		reserve("erin", "q-erin")
		exported = gathered(s.t, g)
		return sum(exported["seckill_bucket_qps"]) > 0
	})
	return exported
}

// sum adds up what a family has counted, or shows.
func sum(f *dto.MetricFamily) float64 {
	var all float64
	for _, m := range f.GetMetric() {
		all += m.GetCounter().GetValue() + m.GetGauge().GetValue() + float64(m.GetHistogram().GetSampleCount())
	}
	return all
}
