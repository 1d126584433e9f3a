//go:build slow

package examples

import (
	"fmt"
	"slices"
	"strings"

	"github.com/google/go-cmp/cmp"

	"github.com/seckill/reconciler/internal/devstack/saletest"
	"github.com/seckill/reconciler/internal/stores/rocketmq"
)

// partitionedShop replaces the guide's order table. Its second unique index has nothing to do with the sale.
const partitionedShop = `
ALTER TABLE orders RENAME TO earlier_orders;
CREATE TABLE orders (LIKE earlier_orders INCLUDING DEFAULTS INCLUDING IDENTITY) PARTITION BY LIST (sku_id);
CREATE TABLE orders_rest PARTITION OF orders DEFAULT;
CREATE UNIQUE INDEX ON orders (activity_id, sku_id, user_id) WHERE status <> 'cancelled';
CREATE UNIQUE INDEX unrelated ON orders (sku_id) WHERE sku_id = 3;
GRANT SELECT, INSERT ON orders TO shop_app;
GRANT SELECT ON orders TO seckill_owner;
SELECT seckill.install_order_fence('public.orders', 'reservation_id', 'id');

INSERT INTO stock VALUES (7, 1, 1), (7, 2, 9), (7, 3, 9);
INSERT INTO orders (activity_id, sku_id, user_id, status, reservation_id)
    VALUES (7, 2, 2, 'cancelled', 'cancelled'), (7, 2, 3, 'paid', NULL), (7, 3, 4, 'paid', NULL);
SELECT seckill.reject_reservation('released', 'earlier')`

// tryConsumersRule sends the guide's running consumer a message for each row of the rule.
func (r *reader) tryConsumersRule() {
	r.enter("kill $daemon; wait $daemon") // these messages belong to no sale
	saletest.Exec(r.t, r.db, partitionedShop)

	logged := func(text string) int { return strings.Count(r.enter("cat consumer.log"), text) }

	// Copies of the last unit's message meet in PostgreSQL, because the first waits for the stock row.
	lock := must(r.db.Begin(r.t.Context()))
	defer lock.Rollback(r.t.Context())

	saletest.Exec(r.t, lock, `SELECT FROM stock FOR UPDATE`)
	r.send(slices.Repeat([]rocketmq.Outgoing{orderMessage("twice", 1, "1")}, 3)...)
	r.await("concurrent deliveries", func() bool {
		return r.count("pg_stat_activity WHERE usename = 'shop_app' AND wait_event_type = 'Lock'") >= 2
	})
	must(0, lock.Rollback(r.t.Context()))
	r.await("two duplicates", func() bool { return logged("twice: duplicate") >= 2 })

	for _, row := range []struct {
		message rocketmq.Outgoing
		log     string
	}{
		{orderMessage("released", 2, "1"), "released: too late"},
		{orderMessage("cancelled", 2, "2"), "cancelled: duplicate"},
		{orderMessage("second", 2, "3"), "second: refused"},
		{orderMessage("zero", 1, "5"), "zero: refused"},
		{orderMessage("index", 3, "6"), "will be retried: UniqueViolation"},
		{orderMessage("row", 4, "7"), "SKU 4 has no stock row"},
		{orderMessage("text", 2, "ann@example.com"), "will be retried: InvalidTextRepresentation"},
		{rocketmq.Outgoing{MessageID: "unreadable", Body: []byte("{")}, "JSONDecodeError"},
	} {
		r.send(row.message)
		r.await(row.log, func() bool { return logged(row.log) > 0 })
	}

	saletest.Exec(r.t, r.db, `DROP INDEX unrelated; INSERT INTO stock VALUES (7, 4, 9)`)
	r.await("RocketMQ's retries", func() bool { return r.count("orders WHERE reservation_id IN ('index', 'row')") == 2 })

	// These came before the retried messages, so they would have come again too.
	for id, sent := range map[string]int{"twice": 3, "released": 1, "cancelled": 1, "second": 1, "zero": 1} {
		if deliveries := logged("reservation " + id + ":"); deliveries != sent {
			r.t.Errorf("%s is not acknowledged: %d messages, %d deliveries", id, sent, deliveries)
		}
	}

	got := saletest.Column[string](r.t, r.db, `
		SELECT 'ordered ' || reservation_id FROM orders WHERE status = 'new'
		UNION ALL SELECT format('refused %s: %s', reservation_id, reason) FROM seckill.reservation_claim WHERE outcome = 'REJECTED'
		UNION ALL SELECT 'sold ' || sum(sold) FROM stock WHERE activity_id = 7
		ORDER BY 1`)
	want := []string{
		"ordered index", "ordered row", "ordered twice",
		"refused released: earlier", "refused second: already_ordered", "refused zero: out_of_stock", "sold 3",
	}

	if diff := cmp.Diff(want, got); diff != "" {
		r.t.Errorf("-want +got:\n%s", diff)
	}
	if logged("ann@example.com") > 0 {
		r.t.Error("the consumer logs a user id")
	}
}

func orderMessage(reservationID string, skuID int, userID string) rocketmq.Outgoing {
	const body = `{"reservation_id":%q,"request_id":"q","activity_id":"7","sku_id":"%d","user_id":%q,"activity_version":1,"bucket_id":0}`

	return rocketmq.Outgoing{MessageID: reservationID, Body: fmt.Appendf(nil, body, reservationID, skuID, userID)}
}
