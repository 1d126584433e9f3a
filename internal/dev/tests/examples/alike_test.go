//go:build slow

package examples

import (
	"net/url"
	"testing"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/migrations"
	"github.com/seckill/reconciler/reservation"
)

// Both examples know only the activity. They start before the sale exists, follow a roll, and survive the loss of Redis.
func TestSlowBothExamplesAnswerAlike(t *testing.T) {
	t.Parallel()
	t.Run("Go", func(t *testing.T) {
		t.Parallel()
		sellRollAndLoseRedis(t, (*sale).startGoGateway, func(s *sale) *process { return s.start(s.build("consumer")) })
	})
	t.Run("Java", func(t *testing.T) {
		t.Parallel()
		buildJava(t)
		sellRollAndLoseRedis(t,
			func(s *sale) { s.startJavaShop("gateway", "--spring.data.redis.timeout=10s") },
			func(s *sale) *process { return s.startJavaShop("consumer") })
	})
}

// withUnmappedLine is an evidence view that gives each cancelled order a second line, whose status is unknown.
const withUnmappedLine = `
SELECT reservation_id, order_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id, active, created_at
FROM shop.orders, unnest(CASE WHEN status = 'CANCELLED' THEN ARRAY[false, NULL] ELSE ARRAY[true] END) AS active`

func sellRollAndLoseRedis(t *testing.T, startGateway func(*sale), startConsumer func(*sale) *process) {
	t.Helper()
	const otherSKU = "88002"
	stack := stacktest.PartlyOwn(t, devstack.Options{Redis: true})
	s := openShop(t, stack, []string{stack.Redis().Addr()})
	s.env = append(s.env, "RECONCILER_REDIS_KEY_PREFIX=shop:flash:")
	must(s.db.Exec(t.Context(), `GRANT SELECT ON seckill.reservation_claim, seckill.order_evidence TO seckill_consumer`))
	form := func(user string, more ...string) url.Values {
		values := url.Values{"user": {user}, "request_id": {requestOf(user)}, "sku": {otherSKU}}
		for i := 0; i < len(more); i += 2 {
			values.Set(more[i], more[i+1])
		}
		return values
	}
	// expect repeats the request while it is busy or queued. Any other answer is final, and must be the wanted one.
	expect := func(path string, form url.Values, want string) {
		t.Helper()
		s.await(path+" to answer "+want, func() bool {
			code := s.post(path, form)
			if code != want && code != client.CodeSystemBusy && code != "QUEUED" {
				t.Fatalf("%s answers %v with %s, want %s", path, form, code, want)
			}
			return code == want
		})
	}

	startGateway(s)
	consumer := startConsumer(s)
	s.start(stacktest.Program(t), "run")
	expect("/buy", form("alice", "user", "not valid"), client.CodeInvalidRequest)
	for _, each := range []string{sku, otherSKU} {
		s.run(stacktest.Program(t), "sale", "create", "--activity", s.ActivityID, "--sku", each, "--version", "1",
			"--total", "30", "--buckets", "3", "--starts", "now", "--ends", "+2h")
	}
	expect("/buy", form("alice", "retry", "1"), "ORDER_CREATED")
	expect("/result", form("alice", "sku", ""), client.CodeNotFound) // the default SKU

	s.run(stacktest.Program(t), "sale", "roll", "--activity", s.ActivityID, "--reason", "more buckets", "--buckets", "4", "--yes")
	newcomers := 0
	s.await("the gateway to follow the roll", func() bool {
		newcomers++
		return s.post("/buy", form(buyer(newcomers), "retry", "0")) == "QUEUED"
	})
	expect("/buy", form("alice", "retry", "1"), "ORDER_CREATED")
	expect("/buy", form("alice"), "ORDER_CREATED")
	expect("/result", form("alice"), "ORDER_CREATED")

	consumer.kill()
	expect("/buy", form("bob"), "QUEUED")
	s.await("bob's message", func() bool { return len(must(s.redis.Keys(t.Context(), "shop:flash:*:send_pending").Result())) == 0 })
	must(0, stack.Redis().Kill())
	consumer = startConsumer(s)
	s.awaitLog(consumer, "the daemon catches up")
	expect("/result", form("bob"), "ORDER_CREATED")

	must(0, stack.Redis().Start(t.Context()))
	s.await("Redis to be empty", func() bool { return s.redis.FlushAll(t.Context()).Err() == nil })
	expect("/result", form("alice"), "ORDER_CREATED")
	if code := s.post("/result", form("carol")); code != client.CodeSystemBusy {
		t.Errorf("a request that Redis may have lost is answered %s", code)
	}

	must(s.db.Exec(t.Context(), `UPDATE shop.orders SET user_id = 'friend', sku_id = 'large' WHERE user_id = 'bob'`))
	expect("/result", form("bob"), "ORDER_CREATED")
	must(s.db.Exec(t.Context(), `UPDATE shop.orders SET status = 'CANCELLED' WHERE user_id = 'friend'`))
	expect("/result", form("bob"), "ORDER_CANCELLED")
	must(migrations.InstallEvidence(t.Context(), s.db.Config().ConnString(), withUnmappedLine, nil))
	expect("/result", form("bob"), "ORDER_CREATED")

	var id, tag string
	must(0, s.db.QueryRow(t.Context(), `DELETE FROM shop.orders WHERE user_id = 'alice'
		RETURNING reservation_id, format('a:%s:s:%s:v:%s:b:%s', activity_id, sku_id, activity_version, bucket_id)`).Scan(&id, &tag))
	must(s.db.Exec(t.Context(), `SELECT seckill.fence_missing_orders(ARRAY[$1], 'order_rolled_back', $2)`, id, tag))
	expect("/result", form("alice"), "ORDER_CANCELLED")
}

// A sale that an earlier release has created has no bucket count in Redis. The examples' defaults describe this one.
func TestSlowBothExamplesServeAnOlderSale(t *testing.T) {
	t.Parallel()
	t.Run("Go", func(t *testing.T) {
		t.Parallel()
		sellOlderSale(t, func(s *sale) { s.start(s.build("gateway"), "-activity", s.ActivityID, "-listen", s.gateway) })
	})
	t.Run("Java", func(t *testing.T) {
		t.Parallel()
		buildJava(t)
		s := sellOlderSale(t, func(s *sale) { s.startJavaShop("gateway", "--spring.data.redis.timeout=10s") })

		must(s.db.Exec(t.Context(), `UPDATE seckill.scope SET starts_at = '2000-01-01', ends_at = '2000-01-02', retention_until = '2000-01-09'`))
		must(0, s.redis.Del(t.Context(), reservation.DefaultKeyspace.Meta(s.ScopeOf(""))).Err())
		s.await("NOT_FOUND after the retention", func() bool { return s.ask("/result", "bob", requestOf("bob")) == client.CodeNotFound })
	})
}

func sellOlderSale(t *testing.T, startGateway func(*sale)) *sale {
	t.Helper()
	stack := stacktest.Shared(t)
	s := openSale(t, stack, []string{stack.Redis().Addr()}, 100, 1)
	must(0, s.redis.HDel(t.Context(), reservation.DefaultKeyspace.Meta(s.ScopeOf("")), "buckets").Err())
	startGateway(s)
	if code := s.buy("alice"); code != "QUEUED" || s.field("alice", "status") == "" {
		t.Errorf("alice is told %s, or her reservation's id does not come from the plain secret", code)
	}
	return s
}
