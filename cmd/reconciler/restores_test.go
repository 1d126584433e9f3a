//go:build integration

package main

import (
	"testing"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/report/figures"
	"github.com/seckill/reconciler/internal/report/salereport"
	"github.com/seckill/reconciler/reservation"
)

func TestOnlyALoweredLimitDelaysRestores(t *testing.T) {
	t.Parallel()
	s := newTroubledShop(t, 1)
	s.inRedis("hset", reservation.DefaultKeyspace.Reservation(s.sale, "zoe"), "order_id", "o-zoe") // or filling it in would be one of the repairs

	lost := config.Default().Reconcile.MaxRepairs + 10
	s.run(exitDone, "sale supply $SKU --version 1 --add 2000 --reason more")
	s.sql(`WITH counted AS (UPDATE shop.stock SET sold = sold + $3::int)
		INSERT INTO shop.orders (order_id, reservation_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id)
		SELECT n, n, n, $1, $2, 1, 0, n FROM generate_series(1, $3::int) AS n`, s.sale.ActivityID, s.sale.SKUID, lost)

	s.set("RECONCILE_MAX_REPAIRS=2")
	s.run(exitDrift, "run --once")
	s.wantStock(s.sale, "ACTIVE", 2007, 3)

	s.set("RECONCILE_MAX_REPAIRS=1001") // still fewer than are left
	s.run(exitDone, "run --once")
	s.wantStock(s.sale, "ACTIVE", 2009-lost, 1+lost)
}

func TestOnlyRecreatedOrdersGetTheirNewNumbers(t *testing.T) {
	t.Parallel()
	s := newTroubledShop(t, 1)
	users := buyers(9)
	s.sell(users...)
	for _, user := range users { // the view has other numbers, so those in Redis are protected
		s.inRedis("hset", reservation.DefaultKeyspace.Reservation(s.sale, user), "order_id", "old")
	}
	lost := users[:6]
	s.loseOrders(lost...)
	s.follow("order_created_without_order", "", typed)
	for _, user := range lost {
		s.order(user)
	}

	for range 2 { // in the second run, most numbers agree
		s.run(exitDone, "run --once")
		for i, user := range users {
			want := "old"
			if i < len(lost) {
				want = "o-" + user
			}
			if got := s.redis.HGet(t.Context(), reservation.DefaultKeyspace.Reservation(s.sale, user), "order_id").Val(); got != want {
				t.Errorf("%s has order %q in Redis, want %q", user, got, want)
			}
		}
	}
}

func TestTheSaleReportCountsEveryKindOfRestore(t *testing.T) {
	t.Parallel()
	s := newTroubledShop(t, 1)
	want := func(when string, restored figures.Count) {
		t.Helper()
		var report salereport.Report
		wantJSON(t, s.run(exitDone, "report sale $ACTIVITY --output json"), &report)
		if got := report.Total.Daemon.Restored; got != restored {
			t.Errorf("%s: %d restored, want %d", when, got, restored)
		}
	}
	s.sell(buyers(9)...)

	s.failOver(s.sale, "buyer0")
	s.reserve(s.sale, "rita", reservation.StatusEnqueued, reservation.StatusRejected)
	s.run(exitDone, "run --once")
	want("with a released unit", 1)

	s.failOver(s.sale, "buyer0", "buyer1")
	s.run(exitDone, "reconcile --repair --yes")
	want("by a repair, one of them for the second time", 2)

	s.inRedis("del", reservation.DefaultKeyspace.Reservation(s.sale, "buyer2"))
	s.inRedis("zadd", reservation.DefaultKeyspace.Index(s.sale, reservation.ReservationExpiry), 1, "buyer2")
	s.sql(`INSERT INTO seckill.manual_task (kind, scope, cause, count) VALUES ('orphan_member', $1, 'hash_missing', 1)`, s.sale.Tag())
	s.run(exitDone, "task approve --kind orphan_member $ACTIVITY --reason lost --yes")
	want("by an approval", 3)

	s.set("RETURNS_ENABLED=true")
	s.cancel("zoe")
	s.run(exitDone, "reconcile --deep --repair --yes")
	s.wantStock(s.sale, "ACTIVE", 1, 9)
	s.sql(`UPDATE shop.orders SET status = 'PAID'; UPDATE shop.stock SET sold = 10`)
	s.run(exitDone, "reconcile --deep --repair --yes")
	s.wantStock(s.sale, "ACTIVE", 0, 10)
	want("after a late payment", 3)
}
