//go:build slow

package examples

import (
	"fmt"
	"net/url"
	"sync"
	"testing"
	"time"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
)

// No daemon runs, so the test itself records that a bucket is drained.
func TestSlowBothExamplesReachAFinalAnswer(t *testing.T) {
	t.Parallel()
	t.Run("Go", func(t *testing.T) {
		t.Parallel()
		leaveEveryDeadEnd(t, (*sale).startGoGateway)
	})
	t.Run("Java", func(t *testing.T) {
		t.Parallel()
		buildJava(t)
		leaveEveryDeadEnd(t, func(s *sale) { s.startJavaShop("gateway", "--spring.data.redis.timeout=10s") })
	})
}

func leaveEveryDeadEnd(t *testing.T, startGateway func(*sale)) {
	t.Helper()
	stack := stacktest.Shared(t)
	s := openSale(t, stack, []string{stack.Redis().Addr()}, 1, 1)
	s.Secret = client.Activity{ID: s.ActivityID, Key: []byte(secret)}.Secret(s.Version)
	exec := func(sql string) { must(s.db.Exec(t.Context(), sql)) }
	exec(`GRANT SELECT ON seckill.reservation_claim, seckill.order_evidence TO seckill_consumer`)
	startGateway(s)
	s.start(s.build("consumer"))
	ask := func(path, user, sku string) string {
		return s.post(path, url.Values{"user": {user}, "request_id": {requestOf(user)}, "sku": {sku}})
	}
	// expect takes the first answer that is not busy, or else several that are.
	expect := func(when, user, sku, purchase, lookup string) {
		t.Helper()
		for _, call := range [][2]string{{"/buy", purchase}, {"/result", lookup}} {
			path, want, tries := call[0], call[1], 0
			s.await(when+": "+path+" to answer "+want, func() bool {
				code := ask(path, user, sku)
				if code != want && code != client.CodeSystemBusy {
					t.Fatalf("%s: %s tells %s %s, want %s", when, path, user, code, want)
				}
				tries++
				return code == want && (want != client.CodeSystemBusy || tries == 3)
			})
		}
	}

	s.buy("winner")
	s.send(s.messageOf("winner"))
	s.awaitStatus("winner", "ORDER_CREATED")
	expect("sold out", "loser", sku, "SOLD_OUT", "SOLD_OUT")
	expect("a typo", "loser", "8801", client.CodeNotOnSale, client.CodeNotOnSale)

	s.run(stacktest.Program(t), "sale", "create", "--activity", s.ActivityID, "--sku", "88002", "--version", "2", "--total", "1", "--starts", "now", "--ends", "+2h")
	newcomers := 0
	s.await("the gateway to see the next round", func() bool { newcomers++; return ask("/buy", buyer(newcomers), sku) == "VERSION_MISMATCH" })
	expect("left behind", "winner", sku, "ORDER_CREATED", "ORDER_CREATED")
	expect("left behind", "loser", sku, "SOLD_OUT", "SOLD_OUT")
	expect("left behind", "late", sku, "VERSION_MISMATCH", "VERSION_MISMATCH")

	must(0, s.redis.Del(t.Context(), must(s.redis.Keys(t.Context(), "*{"+s.ScopeOf("").Tag()+"}*").Result())...).Err())
	expect("lost", "winner", sku, "ORDER_CREATED", "ORDER_CREATED")
	expect("lost", "loser", sku, client.CodeSystemBusy, client.CodeSystemBusy)

	must(s.db.Exec(t.Context(), `SELECT seckill.reject_reservation($1, 'risk check')`, s.idOf("refused")))
	s.await("a rejection that Redis lacks", func() bool { return ask("/result", "refused", sku) == "RELEASING" })
	if s.count(`seckill.reservation_claim WHERE outcome = 'REJECTED' AND claimed_at > clock_timestamp() - interval '5 s'`) > 0 {
		t.Error("a buyer has heard of a rejection that a failover could still lose")
	}

	exec(`UPDATE seckill.scope SET state = 'CLOSED', drained_at = now() WHERE activity_version = 1`)
	expect("drained", "winner", sku, "ORDER_CREATED", "ORDER_CREATED")
	expect("drained", "loser", sku, client.CodeNotOnSale, client.CodeNotFound)

	exec(`ALTER FUNCTION seckill.sale_versions RENAME TO hidden_sale_versions`)
	exec(asOnAStandby)
	expect("a standby", "winner", sku, "ORDER_CREATED", "ORDER_CREATED")
	expect("a standby", "loser", sku, client.CodeSystemBusy, client.CodeSystemBusy)
	expect("a standby", "loser", "8801", client.CodeSystemBusy, client.CodeSystemBusy)

	exec(countingSaleVersions)
	exec(`UPDATE seckill.scope SET starts_at = '2000-01-01', ends_at = '2000-01-02', retention_until = '2000-01-09', drained_at = NULL WHERE activity_version = 1`)
	expect("expired", "loser", sku, client.CodeNotOnSale, client.CodeNotFound)

	queries := func() int64 { return s.count(`generate_series(1, nextval('public.queries'))`) }
	start, before := time.Now(), queries()
	var crowd sync.WaitGroup
	for i := range 30 {
		crowd.Go(func() {
			for j := range 10 {
				ask("/result", buyer(i), fmt.Sprint("made-up-", i, "-", j))
			}
		})
	}
	crowd.Wait()
	if n, took := queries()-before, time.Since(start); n < 2 || float64(n) > 20*(took.Seconds()+1) {
		t.Errorf("made-up SKUs cost %d queries of the registry in %s", n, took)
	}
}

//
//nolint:unqueryvet // the wrapper returns whatever the function does
const countingSaleVersions = `
CREATE SEQUENCE public.queries;
DROP FUNCTION seckill.sale_versions;
CREATE FUNCTION seckill.sale_versions(text[], text[])
RETURNS TABLE (activity_id text, sku_id text, version bigint, buckets bigint, retention_until timestamptz, expired boolean, drained_buckets bigint[])
LANGUAGE sql SECURITY DEFINER AS $$ SELECT nextval('public.queries'); SELECT * FROM seckill.hidden_sale_versions($1, $2) $$;
GRANT EXECUTE ON FUNCTION seckill.sale_versions TO PUBLIC`

// asOnAStandby makes sale_versions return no rows.
const asOnAStandby = `CREATE FUNCTION seckill.sale_versions(activities text[], skus text[])
RETURNS TABLE (activity_id text, sku_id text, version bigint, buckets bigint, retention_until timestamptz, expired boolean, drained_buckets bigint[])
LANGUAGE plpgsql AS 'BEGIN END';
GRANT EXECUTE ON FUNCTION seckill.sale_versions TO PUBLIC`
