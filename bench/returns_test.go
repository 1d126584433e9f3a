package bench

import (
	"fmt"
	"testing"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// TestReturns times returns in a version most of whose orders were cancelled before.
func TestReturns(t *testing.T) {
	long(t)
	t.Parallel()
	const sold, earlier, timed = 10_000, 30_000, 4
	s := newShop(t)
	scope := s.sale(1, earlier+sold)
	s.sellInBulk(scope, earlier+sold)
	check(s.redis.Set(s.ctx, reservation.CurrentVersionKey(scope.ActivityID), scope.Version, 0).Err())
	cancelled := 0
	cancel := func(n int) {
		must(s.db.Exec(s.ctx, `WITH changed AS (UPDATE shop.orders SET status = 'CANCELLED' WHERE order_id > $1 AND order_id <= $2)
			UPDATE shop.stock SET sold = sold - $3`, fmt.Sprintf("%026d", cancelled), fmt.Sprintf("%026d", cancelled+n), n))
		cancelled += n
		s.await("the returns", func() bool { return must(s.redis.HGet(s.ctx, scope.StockKey(), "available").Int()) == cancelled })
	}
	s.aMillisecondAway().start(returnsOn)
	cancel(earlier)
	cancel(1) // the job rests after so large a pass
	var longest time.Duration
	for range timed {
		began := time.Now() // a pass has just ended, so this order waits longest for the next
		cancel(1)
		longest = max(longest, time.Since(began))
	}
	record(t, result{
		work: "From a cancellation until its unit is on sale", unit: "s", value: longest.Seconds(), aim: bound{atMost: 20}, want: bound{atMost: 30},
		does:  fmt.Sprintf("The longest of %d, in a version with %s cancelled orders whose units are back.", timed, figure(earlier, "")),
		limit: "`returns.every` and `returns.grace`, which add up to 15 s. After a pass the job rests nine times as long as it has searched.",
	})
}
