//go:build slow

package adoption_test

import (
	"regexp"
	"testing"

	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/reservation"
)

func TestSlowCancelledOrdersAreSoldAgain(t *testing.T) {
	t.Parallel()
	l := openLaden(t, stacktest.Shared(t))
	l.follow(installation...)
	for bucket := range int64(buckets) {
		l.tool(l.scope(bucket), perBucket)
	}
	l.follow("7. ")
	l.env = append(l.env, "RECONCILER_RETURNS_ENABLED=true", "RECONCILER_RETURNS_GRACE=50ms", "RECONCILER_RETURNS_EVERY=1h")
	says := func(pattern string, args ...string) {
		t.Helper()
		if out, _, log := l.command(args...); !regexp.MustCompile(pattern).MatchString(out) {
			t.Errorf("%v does not say %q:\n%s%s", args, pattern, out, log)
		}
	}
	number := func(m reservation.OrderMessage) int64 {
		return one[int64](l, `SELECT order_no FROM retail.orders WHERE reservation = $1`, m.ReservationID)
	}
	cancelled := func() reservation.OrderMessage {
		m := l.reserve(enqueued)
		l.order(created, m)
		for range 2 { // the second call changes nothing
			l.exec(l.consumer, l.file("cancel.sql"), number(m))
		}
		return m
	}
	says(`create the view seckill.stock_evidence`, "doctor", "--output", "json")
	l.follow("The stock view")
	says(`shows whether the shop has restocked`, "doctor", "--output", "json")

	first := cancelled()
	says(`status_lags`, "status")
	says(`"reason": "status_lags"`, "status", "--output", "json")
	l.env = append(l.env, "RECONCILER_MODE=act")
	says(`"returned": 1`, "run", "--once", "--output", "json")
	says(`cancelled orders gave 1 back`, "sale", "show", "--activity", l.activity, "--sku", first.SKUID, "--version", "1")
	says(`order is cancelled`, "show", "reservation", first.ReservationID)

	cancelled()
	l.reconcile(0, "--repair", "--yes", "--checks", "status_behind")
	says(`on sale again`, "reconcile", "--repair", "--yes", "--checks", "cancelled_order_holds_stock", "--output", "json")

	l.want(0, "job", "pause", "returns")
	third := cancelled()
	stop := l.run()
	l.becomes(orderCreated, third)
	says(`"returned": 1`, "job", "run", "returns", "--wait", "2m", "--output", "json")
	stop()
	l.agree(0, 3)
}
