package main

import (
	"testing"

	"github.com/seckill/reconciler/internal/config"
)

func TestOnlyAChangedLimitDelaysRestores(t *testing.T) {
	t.Parallel()
	s := newTroubledShop(t, 1)
	lost := config.Default().Reconcile.MaxRepairs + 10
	s.run(exitDone, "scope supply $SKU --version 1 --add 2000 --reason more")
	s.sql(`WITH counted AS (UPDATE shop.stock SET sold = sold + $3::int)
		INSERT INTO shop.orders (order_id, reservation_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id)
		SELECT n, n, n, $1, $2, 1, 0, n FROM generate_series(1, $3::int) AS n`, s.sale.ActivityID, s.sale.SKUID, lost)

	s.set("RECONCILE_MAX_REPAIRS=2")
	s.run(exitDrift, "run --once")
	s.wantStock(s.sale, "ACTIVE", 2007, 3)

	s.set("RECONCILE_MAX_REPAIRS=1000") // as in an installed config.yaml
	s.run(exitDone, "run --once")
	s.wantStock(s.sale, "ACTIVE", 2009-lost, 1+lost)
}

func TestOnlyRecreatedOrdersGetTheirNewNumbers(t *testing.T) {
	t.Parallel()
	s := newTroubledShop(t, 1)
	users := buyers(9)
	s.sell(users...)
	for _, user := range users { // the view has other numbers, so those in Redis are protected
		s.inRedis("hset", s.sale.ReservationKey(user), "order_id", "old")
	}
	lost := users[:6]
	s.loseOrders(lost...)
	s.follow("order_created_without_order", "", skipped, typed)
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
			if got := s.redis.HGet(t.Context(), s.sale.ReservationKey(user), "order_id").Val(); got != want {
				t.Errorf("%s has order %q in Redis, want %q", user, got, want)
			}
		}
	}
}
