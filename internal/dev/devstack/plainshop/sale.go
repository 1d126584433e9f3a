package plainshop

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/dev/demo/answercheck"
	"github.com/seckill/reconciler/internal/dev/demo/buyer"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/reservation"
)

// CreateSale adds a SKU of [Activity] to the stock table, and puts its first version on sale.
func (s *Shop) CreateSale(sku string, units, buckets int) {
	s.tb.Helper()

	s.Exec(`INSERT INTO stock (activity_id, sku_id, total) VALUES ($1, $2, $3)`, Activity, sku, units)
	s.Run("sale", "create", "--activity", Activity, "--sku", sku, "--version", "1",
		"--total", strconv.Itoa(units), "--buckets", strconv.Itoa(buckets), "--starts", "now", "--ends", "+2h")
}

// Roll takes the activity to its next version. A daemon must be running.
func (s *Shop) Roll(buckets int) {
	s.tb.Helper()

	s.Run("sale", "roll", "--activity", Activity, "--version", strconv.Itoa(s.newestVersion()+1),
		"--buckets", strconv.Itoa(buckets), "--reason", "another bucket count", "--yes")
}

func (s *Shop) newestVersion() (version int) {
	s.tb.Helper()
	s.must(s.DB.QueryRow(s.tb.Context(), `SELECT max(activity_version) FROM seckill.scope_allocation WHERE activity_id = $1`, Activity).Scan(&version))

	return version
}

// Cancel cancels an order, and restocks its unit in the same transaction.
func (s *Shop) Cancel(orderID string) {
	s.tb.Helper()

	s.Exec(`
		WITH cancelled AS (UPDATE orders SET status = 'cancelled' WHERE id = $1 AND status = 'new' RETURNING activity_id, sku_id)
		UPDATE stock SET sold = sold - 1 FROM cancelled WHERE (stock.activity_id, stock.sku_id) = (cancelled.activity_id, cancelled.sku_id)`,
		orderID)

	s.mu.Lock()
	defer s.mu.Unlock()

	s.cancelled[orderID] = time.Now()
}

// Orders reads the shop's own table, oldest order first.
func (s *Shop) Orders() []answercheck.Order {
	s.tb.Helper()

	rows, _ := s.DB.Query(s.tb.Context(), `SELECT id::text, reservation_id, request_id, status <> 'cancelled' FROM orders ORDER BY orders.id`)
	orders, err := pgx.CollectRows(rows, buyer.ScanOrder)
	s.must(err)

	s.mu.Lock()
	defer s.mu.Unlock()

	for i := range orders {
		orders[i].Cancelled = s.cancelled[orders[i].ID]
		orders[i].Committed = s.Consumer.CommittedAt(orders[i].ReservationID)
	}

	return orders
}

// AwaitBalance waits until Redis offers exactly the units of the SKU that the shop has left, and a deep reconciliation agrees.
func (s *Shop) AwaitBalance(sku string) {
	s.tb.Helper()

	stacktest.Eventually(s.tb, func() error {
		if err := s.imbalance(sku); err != nil {
			return err
		}

		_, err := s.Try("reconcile", "--deep", "--wait", "1m")

		return err
	})
}

func (s *Shop) imbalance(sku string) error {
	var version, total, orders int64

	err := s.DB.QueryRow(s.tb.Context(), `
		SELECT (SELECT max(activity_version) FROM seckill.scope_allocation WHERE (activity_id, sku_id) = (stock.activity_id::text, stock.sku_id::text)),
		       total, (SELECT count(*) FROM orders WHERE activity_id = $1 AND sku_id = $2 AND status <> 'cancelled')
		FROM stock WHERE activity_id = $1 AND sku_id = $2`, Activity, sku).Scan(&version, &total, &orders)
	if err != nil {
		return err
	}

	offered, err := s.offered(reservation.VersionID{ActivityID: Activity, SKUID: sku, Version: version})
	if err == nil && offered != total-orders {
		return fmt.Errorf("%d of %d units have an order, and Redis offers %d", orders, total, offered)
	}

	return err
}

// offered adds up the available units of the buckets, until one is missing.
func (s *Shop) offered(version reservation.VersionID) (units int64, err error) {
	for bucket := int64(0); ; bucket++ {
		available, err := s.Redis.HGet(s.tb.Context(), s.Keys.Stock(version.Scope(bucket)), "available").Int64()
		if errors.Is(err, redis.Nil) {
			return units, nil
		}

		if err != nil {
			return 0, err
		}

		units += available
	}
}
