package bench

import (
	"fmt"
	"testing"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// TestReturns times returns in a version most of whose orders were cancelled before, and their units sold again.
func TestReturns(t *testing.T) {
	defer failOnPanic(t)

	long(t)
	const sold, earlier, timed = 10_000, 30_000, 5
	s := newShop(t)
	scope := s.sale(1, sold)
	must(s.db.Exec(s.ctx, `
		INSERT INTO shop.orders (order_id, reservation_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id, status)
		SELECT id, id, id, $1, $2, $3, 0, id, 'CANCELLED' FROM generate_series(1, $4::int) AS i, concat('earlier', i) AS id`,
		scope.ActivityID, scope.SKUID, scope.Version, earlier))
	s.sellInBulk(scope, sold) // last, because a full sale refuses even a cancelled order
	check(s.redis.HSet(s.ctx, reservation.DefaultKeyspace.Stock(scope), "returned_total", earlier).Err())
	check(s.redis.Set(s.ctx, reservation.DefaultKeyspace.CurrentVersion(scope.ActivityID), scope.Version, 0).Err())
	s.aMillisecondAway().start(resellingOn)
	var longest time.Duration
	for n := 1; n <= timed; n++ {
		began := time.Now() // a pass has just ended, so this order waits longest for the next
		must(s.db.Exec(s.ctx, `WITH changed AS (UPDATE shop.orders SET status = 'CANCELLED' WHERE order_id = $1)
			UPDATE shop.stock SET sold = sold - 1`, fmt.Sprintf("%026d", n)))
		s.await("the return", func() bool {
			return must(s.redis.HGet(s.ctx, reservation.DefaultKeyspace.Stock(scope), "available").Int()) == n
		})
		t.Logf("on sale after %s", time.Since(began))
		longest = max(longest, time.Since(began))
	}
	record(t, result{
		work: "Reselling delay after a cancellation", unit: "s", value: longest.Seconds(), aim: bound{atMost: 20}, want: bound{atMost: 30},
		does:  fmt.Sprintf("The longest of %d, in a version with %s cancelled orders already returned.", timed, figure(earlier, "")),
		limit: "`returns.every` and `returns.grace`, which add up to 15 s, and one count of the version's orders.",
	})
}
