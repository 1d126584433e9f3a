package bench

import (
	"crypto/rand"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
)

// TestOrderCost measures what the order trigger adds to a consumer's transaction, and to its database.
func TestOrderCost(t *testing.T) {
	defer failOnPanic(t)

	const orders, trials = 4000, 5
	s := newShop(t)
	scope := s.sale(1, 2*orders*trials)
	microseconds := func() float64 {
		return 1e6 / perSecond(orders, func() {
			for range orders {
				s.commitOrder(scope)
			}
		})
	}
	m := mediansOf(trials, microseconds, func() (each float64) {
		s.withoutTrigger(func() { each = microseconds() })
		return each
	})
	record(t, result{
		work: workOrder, unit: "µs", value: m[0],
		does:   "One consumer sends BEGIN, a stock update, the insert and COMMIT, which syncs to disk.",
		beside: []reference{{name: "without the order trigger", value: m[1]}},
	})

	var claims, size float64
	check(s.db.QueryRow(s.ctx, `SELECT count(*), pg_total_relation_size('seckill.reservation_claim') FROM seckill.reservation_claim`).Scan(&claims, &size))
	if claims != orders*trials {
		t.Fatalf("%.0f claims, want one for each of the %d orders that ran the trigger", claims, orders*trials)
	}
	record(t, result{
		work: "PostgreSQL disk per order", unit: "bytes", value: size / claims,
		does: "The claim and its indexes, over 20,000 orders with 10-digit user ids and order numbers.",
	})
}

func (s *shop) commitOrder(scope reservation.Scope) {
	id, number := strings.ToLower(rand.Text()), strconv.FormatInt(1e9+s.buyers.Add(1), 10)
	check(pgx.BeginFunc(s.ctx, s.db, func(tx pgx.Tx) error {
		must(tx.Exec(s.ctx, `UPDATE shop.stock SET sold = sold + 1 WHERE (activity_id, sku_id, activity_version) = ($1, $2, $3) AND sold < total`,
			scope.ActivityID, scope.SKUID, scope.Version))
		_, err := tx.Exec(s.ctx, `
			INSERT INTO shop.orders (order_id, reservation_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id)
			VALUES ($1, $2, $1, $3, $4, $5, $6, $1)`, number, id, scope.ActivityID, scope.SKUID, scope.Version, scope.Bucket)
		return err
	}))
}
