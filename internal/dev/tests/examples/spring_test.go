//go:build slow

package examples

import (
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
)

// adoptSpringShop is the guide's second step, followed by a sale of three units.
const adoptSpringShop = `
export RECONCILER_ROCKETMQ_TOPIC=$TOPIC RECONCILER_ROCKETMQ_CONSUMER_GROUP=$GROUP
reconciler adopt plan adoption --orders "$EXAMPLES/spring/orders.sql" --stock "$EXAMPLES/spring/stock.sql" --gateway --consumer shop_app \
  --redis "$REDIS" --postgres "$ADMIN_URL" --rocketmq "$NAME_SERVER"
reconciler adopt apply adoption --postgres "$ADMIN_URL"
cd adoption
psql "$SHOP_URL" -c 'INSERT INTO seckill_goods VALUES (7, 1, 3)'
reconciler sale create --activity 7 --sku 1 --version 1 --total 3 --starts now --ends +1h
reconciler run 2>daemon.log &
reconciler gateway 2>gateway.log &`

func TestSlowSpringShop(t *testing.T) {
	t.Parallel()

	r := newReader(t)
	r.run("mvn", "-q", "-B", "-f", examplesDir+"spring", "package")
	r.followAll(r.readPage("first-purchase.md")[:1])
	r.db = saletest.Pool(t, r.stack.PostgresURL("shop", "postgres"))
	saletest.Exec(t, r.db, `DROP TABLE orders, warehouse, sale_items; GRANT CREATE ON SCHEMA public TO shop_app`)

	topic, group := stacktest.Topic(t, r.stack, 2)
	r.topic = topic
	backend := stacktest.FreeAddr(t)
	r.startSpringShop(backend, group, "none yet").kill()
	r.enter(r.exportSettings() + " TOPIC=" + topic + " GROUP=" + group + adoptSpringShop)
	mall := r.startSpringShop(backend, group, strings.TrimSpace(r.enter("cat gateway.token")))

	// Each click names another user, which the backend must ignore.
	buy := func(member int, request, want string) {
		const call = `curl -s -H 'X-Member: %d' --json '{"activity_id": 7, "sku_id": 1, "user_id": 9, "request_id": %q, "resume": "retry"}' http://%s/buy`
		r.followAll([]step{{command: fmt.Sprintf(call, member, request, backend), output: want}})
	}
	buy(501, "first", `{"code":"ORDER_CREATED",…}`)
	buy(501, "not an id", `{…"next":"stop"…"error":…}`)

	r.send(orderMessage(saletest.Value[string](t, r.db, `SELECT reservation_id FROM oms_order`), 1, "501"))
	r.awaitLog(mall, ": duplicate")

	saletest.Exec(t, r.db, `ALTER TABLE oms_order ADD CONSTRAINT broken CHECK (member_id = 501)`)
	buy(502502502, "retried", `{"code":"QUEUED",…}`)
	r.awaitLog(mall, "SQLSTATE 23514")
	saletest.Exec(t, r.db, `ALTER TABLE oms_order DROP CONSTRAINT broken`)
	buy(502502502, "retried", `{"code":"ORDER_CREATED",…}`)
	r.followAll([]step{{command: "reconciler reconcile --deep --wait 1m", output: "…\nconsistent: …\n…\n"}})

	saletest.Exec(t, r.db, `UPDATE seckill_goods SET stock_count = stock_count - 1`) // a regular order takes the last unit
	buy(503, "refused", `{"code":"RELEASED",…}`)

	buyers := saletest.Column[int](t, r.db, `SELECT member_id FROM oms_order JOIN oms_order_item ON order_id = id ORDER BY id`)
	if !slices.Equal(buyers, []int{501, 502502502}) || r.count("seckill_goods WHERE stock_count = 0") != 1 {
		t.Errorf("the buyers are %v, and no stock may remain", buyers)
	}
	if strings.Contains(mall.Log(), "502502502") {
		t.Error("the shop logs a user id")
	}

	r.tryNewCustomersSale(backend)
}

// tryNewCustomersSale has one member click twice for SKU 1 and once for SKU 2, before any of the clicks has an order.
func (r *reader) tryNewCustomersSale(backend string) {
	r.enter(`psql "$SHOP_URL" -c 'INSERT INTO seckill_goods VALUES (8, 1, 5, true), (8, 2, 5, true)'
		for sku in 1 2; do reconciler sale create --activity 8 --sku $sku --version 1 --total 5 --starts now --ends +1h; done`)

	buy := func(member, sku int, request, want string) {
		const call = `curl -s -H 'X-Member: %d' --json '{"activity_id": 8, "sku_id": %d, "request_id": %q, "resume": "retry"}' http://%s/buy`
		r.followAll([]step{{command: fmt.Sprintf(call, member, sku, request, backend), output: want}})
	}
	awaitBlocked := func(calls int64) {
		r.await("blocked orders", func() bool {
			return r.count("pg_stat_activity WHERE usename = 'shop_app' AND wait_event_type = 'Lock'") >= calls
		})
	}

	lock := must(r.db.Begin(r.t.Context()))
	defer lock.Rollback(r.t.Context())

	saletest.Exec(r.t, lock, `SELECT FROM seckill_goods FOR UPDATE`)
	buy(601, 1, "first", `{"code":"QUEUED",…}`)
	awaitBlocked(1)
	buy(601, 1, "second", `{"code":"QUEUED",…}`)
	buy(601, 2, "other", `{"code":"QUEUED",…}`)
	awaitBlocked(2)

	// Another member loses the eligibility to a regular order while still queued.
	buy(602, 1, "overtaken", `{"code":"QUEUED",…}`)
	awaitBlocked(3)
	saletest.Exec(r.t, r.db, `INSERT INTO oms_order (member_id) VALUES (602)`)
	buy(602, 1, "overtaken", `{"code":"QUEUED","next":"repeat",…}`)

	must(0, lock.Rollback(r.t.Context()))
	r.await("the first order", func() bool { return r.count("oms_order WHERE member_id = 601") > 0 })

	buy(601, 1, "first", `{"code":"ORDER_CREATED",…}`)
	buy(601, 1, "second", `{"code":"ORDER_CREATED",…}`)
	buy(601, 2, "other", `{"code":"RELEASED",…}`)
	buy(501, 1, "old-customer", `{"code":"NOT_ELIGIBLE","next":"stop",…}`)
}

func (r *reader) startSpringShop(addr, group, token string) *process {
	r.t.Helper()

	_, port, _ := net.SplitHostPort(addr)
	scratch := r.t.TempDir()
	mall := r.start("env", "GATEWAY_URL=http://"+r.gateway, "GATEWAY_TOKEN="+token, "TOPIC="+r.topic, "GROUP="+group,
		"NAME_SERVER="+r.stack.NameServer().Addr(), "SHOP_JDBC_URL="+r.stack.JDBCURL("shop", "shop_app"),
		"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx256m", "-Duser.home="+scratch, "-Djava.io.tmpdir="+scratch,
		"-jar", filepath.Join(examplesDir, "spring", "target", "mall.jar"), "--server.port="+port)
	r.awaitLog(mall, "Started Mall")

	return mall
}
