//go:build integration

package gateway

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/dev/devstack/faultproxy"
	"github.com/seckill/reconciler/internal/dev/devstack/metricstest"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/rocketmq"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

const queued = "200 QUEUED poll"

func TestAPurchaseFromClickToOrder(t *testing.T) {
	t.Parallel()
	for _, target := range stacktest.RedisTargets(t) {
		t.Run(target.Name, func(t *testing.T) {
			t.Parallel()
			sale := newSale(t, target)
			sale.scope.ActivityID += ".11"
			sale.scope.SKUID = "SW10002.1"
			sale.settings.RocketMQ.SendRate = 1e-9 // the daemon's limit, like its observe mode, must not matter
			s := start(t, sale.settings)
			sale.open(2)

			click := strings.Replace(sale.click(1), `"buyer-1"`, "1234567890123456789", 1)
			id := s.want(pathReserve, plus(click, `"first_attempt":true`), queued).ReservationID
			if again, polled := s.want(pathReserve, click, queued), s.want(pathLookup, click, queued); again.ReservationID != id || polled.ReservationID != id {
				t.Errorf("reserved %s, repeated %s, polled %s", id, again.ReservationID, polled.ReservationID)
			}
			s.want(pathReserve, strings.Replace(click, `"r1"`, `"another"`, 1), "200 USER_ALREADY_RESERVED stop final")
			s.want(pathLookup, sale.click(2), "200 NOT_FOUND stop")
			s.want(pathReserve, sale.click(2), queued)
			s.want(pathReserve, sale.click(3), "200 SOLD_OUT stop final")

			sent := sale.awaitMessages(sale.settings.RocketMQ.Topic, 2)
			if !slices.ContainsFunc(sent, func(m stored) bool {
				parsed, err := client.ParseMessage([]byte(m.Body))
				return err == nil && parsed.UserID == "1234567890123456789" && maps.Equal(m.Properties, map[string]string{"KEYS": reservation.MessageID(id)})
			}) {
				t.Errorf("the contract's message of %s is not among %v", id, sent)
			}
			stacktest.Await(t, "the mark", func() bool { return sale.hash(id)["status"] == "ENQUEUED" })
			if h := sale.hash(id); h["mq_position"] == "" || h["send_count"]+h["resend_count"]+h["last_sent_at_ms"] != "" {
				t.Errorf("want a position and none of the daemon's counters: %v", h)
			}
			purchase := saletest.NewPurchase(sale.scope, "1234567890123456789", "r1")
			purchase.ID = id
			must(t, purchase.Order(t.Context(), sale.db))
			number := saletest.Value[string](t, sale.db, `SELECT order_id FROM shop.orders`)

			batch := saletest.Scripts(t, sale.rdb).Batch()
			batch.Transition(sale.scope, lua.TransitionArgs{ReservationID: id, Target: reservation.StatusOrderCreated, OrderID: number})
			must(t, batch.Run(t.Context()))
			for _, path := range []string{pathLookup, pathReserve} {
				if h := s.want(path, click, "200 ORDER_CREATED stop final"); h.OrderID != number {
					t.Errorf("%s: %s", path, h.Body)
				}
			}

			awaitCheck(t, s.backend.redisStatus, "")
			page := metricstest.Gateway(t)
			if missing := page.Missing(s.exported(), func(d metricstest.Documented) bool { return !d.Rare }); len(missing) > 0 || s.exported()["seckill_reserve_lua_rc_total"] == nil {
				t.Errorf("not exported: %v, or the library's metrics", missing)
			}
			maps.Copy(page, metricstest.Client(t))
			page.Check(t, s.exported(), sale.scope.ActivityID)
		})
	}
}

func TestAMarkedFirstAttemptGetsAnUnstoredSoldOut(t *testing.T) {
	t.Parallel()
	sale := onSale(t, 1)
	s := start(t, sale.settings)
	s.want(pathReserve, sale.click(0), queued)
	n := 0
	stacktest.Await(t, "an answer from the sold-out hint", func() bool {
		n++
		return s.post(pathReserve, plus(sale.click(n), `"first_attempt":true`)).summary() == "200 SOLD_OUT stop"
	})
	s.want(pathReserve, sale.click(0), queued)
	stacktest.Await(t, "a stored answer", func() bool { return s.post(pathReserve, sale.click(n)).summary() == "200 SOLD_OUT stop final" })
}

func TestKeyChangeAndLifetime(t *testing.T) {
	t.Parallel()
	sale := onSale(t, 100)
	activity := sale.scope.ActivityID
	sale.settings.Gateway.NewKeys = fmt.Sprintf("%s:%d:the-new-key", activity, sale.scope.Version+1)
	sale.settings.Gateway.ReservationTTL = 7 * time.Minute
	s := start(t, sale.settings)
	usesKey := func(n int, key string) bool {
		secret := client.Activity{ID: activity, Key: []byte(key)}.Secret(sale.scope.Version)
		return s.post(pathReserve, sale.click(n)).ReservationID == reservation.NewID(secret, activity, sale.scope.SKUID, fmt.Sprint("buyer-", n), fmt.Sprint("r", n))
	}
	if !usesKey(0, testKey) {
		t.Error("the first version does not use gateway.key")
	}
	id := s.want(pathLookup, sale.click(0), queued).ReservationID
	if r, err := reservation.Parse(sale.scope, id, sale.hash(id)); err != nil || r.ExpiresAtMS-r.ReservedAtMS != 420_000 {
		t.Errorf("want a lifetime of 7 minutes: %+v, %v", r, err)
	}
	sale.scope.Version++
	sale.open(100_000)
	n := 0
	stacktest.Await(t, "the new key", func() bool { n++; return usesKey(n, "the-new-key") })
}

// customMessages sends the sale's messages on a route of their own, with extra fields in the key, the body and a property.
func (s *sale) customMessages() (topic string) {
	topic, _ = stacktest.Topic(s.t, s.stack, 1)
	r := &s.settings.RocketMQ
	r.Key, r.Body = "order-${order_no}", `{"id":"${reservation_id}","at":${reserved_at_ms},"address":${address_id},"street":"${street}"}`
	r.Routes = []config.Route{{
		Activities: []string{s.scope.ActivityID}, Topic: topic, Tag: new("ORDER"), Properties: config.Properties{"tenant": "${tenant}", "test": "${load_test}"},
	}}
	return topic
}

const allExtra = `"extra":{"order_no":"n1","address_id":1234567890123456789,"street":"1 \"Elm Street\"","tenant":7}`

func TestItSendsWhatTheDaemonWouldResend(t *testing.T) {
	t.Parallel()
	sale := onSale(t, 5)
	topic := sale.customMessages()
	s := start(t, sale.settings)
	id := s.want(pathReserve, plus(sale.click(1), allExtra), queued).ReservationID
	s.want(pathReserve, plus(sale.click(1), strings.Replace(allExtra, "1234567890123456789", "2", 1)), queued)
	for extra, cause := range map[string]string{
		`"extra":null`: "rocketmq.key needs the field order_no",
		`"extra":{"order_no":"n2","street":"Elm Street"}`:                   "rocketmq.body needs the field address_id",
		strings.Replace(allExtra, "1234567890123456789", `"Elm Street"`, 1): "rocketmq.body cannot take this value of address_id",
		strings.Replace(allExtra, `"n1"`, `"n\u0001"`, 1):                   "rocketmq.key cannot take this value of order_no",
		strings.Replace(allExtra, "tenant", "coupon", 1):                    `"coupon" is not used`,
		strings.Replace(allExtra, "tenant", "reserved_at_ms", 1):            "field of the contract",
	} {
		for _, click := range []string{sale.click(2), plus(sale.click(2), `"first_attempt":true`)} {
			if h := s.want(pathReserve, plus(click, extra), "400 INVALID_REQUEST stop"); !strings.Contains(h.Error, cause) || strings.Contains(h.Error, "Elm") {
				t.Errorf("%s: %s, want %s", extra, h.Error, cause)
			}
		}
		s.want(pathReserve, plus(sale.click(1), extra), queued)
	}
	must(t, s.stop())
	if n := sale.reserved(); n != 1 {
		t.Errorf("%d units are reserved", n)
	}

	r, err := reservation.Parse(sale.scope, id, sale.hash(id))
	must(t, err)
	want := stored{
		fmt.Sprintf(`{"id":%q,"at":%d,"address":1234567890123456789,"street":"1 \"Elm Street\""}`, id, r.ReservedAtMS),
		map[string]string{"KEYS": "order-n1", "TAGS": "ORDER", "tenant": "7"},
	}
	daemon, err := rocketmq.NewOrderSender(sale.settings.RocketMQ, nil)
	must(t, err)

	var late rocketmq.GatewayResult
	daemon.SendAsGateway(t.Context(), []*message{{Reservation: r, StartBy: time.Now()}}, func(_ *message, result rocketmq.GatewayResult) { late = result })

	must(t, errors.Join(daemon.Send(t.Context(), []reservation.Reservation{r})[0].Err, daemon.Close(t.Context())))
	both := sale.awaitMessages(topic, 2)
	delete(both[1].Properties, config.FormProperty)
	if diff := cmp.Diff([]stored{want, want}, both); diff != "" || late.Outcome != reservation.SendUnavailable {
		t.Errorf("a late send is %s; the gateway's and the daemon's message (-want +got):\n%s", late.Outcome, diff)
	}
}

func TestARushOnATinySendQueueLosesNoMessage(t *testing.T) {
	t.Parallel()
	const units, buyers = 150, 200
	sale := onSale(t, units)
	sale.settings.Gateway.SendQueue, sale.settings.Gateway.SendConcurrency = 2, 1
	s := start(t, sale.settings)
	var crowd sync.WaitGroup
	for n := range 2 * buyers { // everyone clicks twice
		crowd.Go(func() {
			h := s.post(pathReserve, sale.click(n/2))
			for h.Next == "repeat" {
				h = s.post(pathReserve, sale.click(n/2))
			}
			if waiting := len(s.backend.sends.waiting); h.Code != "QUEUED" && h.Code != "SOLD_OUT" || waiting > units/3 {
				t.Errorf("%s (%s), while %d messages wait", h.summary(), h.Error, waiting)
			}
		})
	}
	crowd.Wait()
	s.http.CloseIdleConnections()
	must(t, s.stop())
	sale.awaitMessages(sale.settings.RocketMQ.Topic, units)
	if unsent := sale.rdb.ZCard(t.Context(), reservation.Keyspace("").Index(sale.scope, reservation.SendPending)).Val(); unsent != 0 {
		t.Errorf("%d messages are not marked", unsent)
	}
}

func proxyTo(t *testing.T, addr string, faults faultproxy.Faults) *faultproxy.Proxy {
	t.Helper()
	proxy, err := faultproxy.Start(addr)
	must(t, err)
	t.Cleanup(proxy.Close)
	proxy.Set(faults)
	return proxy
}

func TestItSellsOnceRedisComesUp(t *testing.T) {
	t.Parallel()
	sale := onSale(t, 1)
	proxy := proxyTo(t, sale.settings.Redis.Addrs[0], faultproxy.Faults{Refuse: true})
	sale.settings.Redis.Addrs = []string{proxy.Addr()}
	s := start(t, sale.settings)
	s.want(pathReserve, sale.click(1), "200 SYSTEM_BUSY repeat")
	proxy.Set(faultproxy.Faults{})
	stacktest.Await(t, "QUEUED", func() bool { return s.post(pathReserve, sale.click(1)).summary() == queued })
}

func TestASaleWithoutABucketCountIsBusyAndSaysWhy(t *testing.T) {
	t.Parallel()
	sale := onSale(t, 1)
	must(t, sale.rdb.HDel(t.Context(), reservation.DefaultKeyspace.Meta(sale.scope), "buckets").Err())
	s := start(t, sale.settings)
	s.want(pathReserve, sale.click(1), "200 SYSTEM_BUSY repeat")
	if log := s.logged.String(); !strings.Contains(log, "bucket count") || !strings.Contains(log, "sale roll") || strings.Contains(log, "NewCatalog") ||
		count(t, s.metrics, "http_busy_total", client.KindScopeUnknown) != 1 ||
		!strings.Contains(s.exported()["seckill_catalog_mismatch"].String(), "value:1") {
		t.Errorf("the cause is not in the log or the metrics:\n%s", s.logged)
	}
}

func TestALifetimeBeyondTheRetentionIsBusyUntilItIsLowered(t *testing.T) {
	t.Parallel()
	sale := onSale(t, 1)
	wrong := sale.settings
	wrong.Gateway.ReservationTTL = 1000 * time.Hour
	s := start(t, wrong)
	s.want(pathReserve, sale.click(1), "200 SYSTEM_BUSY repeat")
	if !strings.Contains(s.logged.String(), "lower gateway.reservation_ttl") || count(t, s.metrics, "http_busy_total", kindTTLTooLong) != 1 {
		t.Errorf("the cause is not in the log or the metrics:\n%s", s.logged)
	}
	start(t, sale.settings).want(pathReserve, sale.click(1), queued)
}

// QUEUED does not wait for the broker, but a stop does.
func TestAStopFinishesRequestsAndSends(t *testing.T) {
	t.Parallel()
	sale := onSale(t, 5)
	nameServer := proxyTo(t, sale.stack.NameServer().Addr(), faultproxy.Faults{Stall: true})
	sale.settings.RocketMQ.NameServers = []string{nameServer.Addr()}
	s := start(t, sale.settings)
	first := s.want(pathReserve, sale.click(1), queued).ReservationID
	unfinished := dial(t, s.Addr(), strings.Replace(headersOf(sale.click(2)), "Host:", "Expect: 100-continue\r\nHost:", 1))
	if status := statusOn(t, unfinished); status != http.StatusContinue {
		t.Fatalf("status %d", status)
	}

	stopped := make(chan error, 1)
	go func() { stopped <- s.stop() }()
	monitor := newCaller(t, s.MetricsAddr())
	stacktest.Await(t, "not ready", func() bool { return monitor.status(pathReady) == http.StatusServiceUnavailable })
	fmt.Fprint(unfinished, sale.click(2))
	if status := statusOn(t, unfinished); status != http.StatusOK || monitor.status(pathHealth) != http.StatusOK || len(stopped) > 0 {
		t.Errorf("status %d; stopped before its sends: %t", status, len(stopped) > 0)
	}
	nameServer.Set(faultproxy.Faults{})
	must(t, <-stopped)
	if status := sale.hash(first)["status"]; status != "ENQUEUED" {
		t.Errorf("the status is %s after the stop", status)
	}
	sale.awaitMessages(sale.settings.RocketMQ.Topic, 2)
}

func TestALookupFindsAnOrderThatRedisHasLost(t *testing.T) {
	t.Parallel()
	sale := onSale(t, 1)
	database := stacktest.Database(t, sale.stack)
	db, err := pgx.Connect(t.Context(), database)
	must(t, err)
	defer db.Close(t.Context())
	saletest.Register(t, database, sale.scope, 1)
	login, err := url.Parse(stacktest.LoginURL(t, sale.stack, database))
	must(t, err)
	_, err = db.Exec(t.Context(), fmt.Sprintf(`GRANT USAGE ON SCHEMA seckill TO %s; GRANT SELECT ON seckill.reservation_claim, seckill.order_evidence TO %[1]s`, login.User))
	must(t, err)

	purchase := saletest.NewPurchase(sale.scope, "buyer-1", "r1")
	purchase.ID = start(t, sale.settings).want(pathReserve, sale.click(1), queued).ReservationID
	must(t, purchase.Order(t.Context(), db))
	must(t, sale.rdb.Del(t.Context(), reservation.DefaultKeyspace.Reservation(sale.scope, purchase.ID), reservation.DefaultKeyspace.Request(sale.scope, "r1"), reservation.DefaultKeyspace.User(sale.scope, "buyer-1")).Err())
	for _, address := range []string{login.String(), stacktest.PgBouncer(t, login.String(), "pool_mode = transaction")} {
		sale.settings.Gateway.PostgresURL = address
		s := start(t, sale.settings)
		stacktest.Await(t, "an answer", func() bool { return s.post(pathLookup, sale.click(1)).Next == "stop" })
		s.want(pathLookup, sale.click(1), "200 ORDER_CREATED stop final")
	}
}

func TestCallersThatStallAreCutOff(t *testing.T) {
	t.Parallel()
	s := start(t, withoutStores(t))
	silent := dial(t, s.Addr(), "")
	var calls sync.WaitGroup
	defer calls.Wait()
	for path, want := range map[string]string{pathReserve: "408 REQUEST_TIMEOUT repeat", pathLookup: "408 REQUEST_TIMEOUT poll"} {
		calls.Go(func() {
			rest, stalled := io.Pipe()
			defer stalled.Close()
			if got := s.do(http.MethodPost, path, "Bearer "+testToken, io.MultiReader(strings.NewReader("{"), rest)).summary(); got != want {
				t.Errorf("%s: %s, want %s", path, got, want)
			}
		})
	}
	if status := statusOn(t, silent); status != 0 {
		t.Errorf("a caller that sends nothing gets status %d", status)
	}
}
