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
