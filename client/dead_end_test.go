package client_test

import (
	"testing"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/reservation"
)

const notOnSale = client.State(client.CodeNotOnSale)

// Changes of the registry.
const (
	closeAll       = `UPDATE seckill.scope SET state = 'CLOSED'`
	drainAll       = closeAll + `, drained_at = now()`
	endAndDrainAll = `UPDATE seckill.scope SET ends_at = now(), drained_at = now()`
	expireAll      = `UPDATE seckill.scope SET starts_at = now() - '9 days'::interval, ends_at = now() - '8 days'::interval, retention_until = now() - '1 day'::interval`
)

// soldShop is a registered sale of two buckets, with derived secrets. "winner" has an order, and "queued" a message.
type soldShop struct {
	*shop
	activity client.Activity
}

func newSoldShop(t *testing.T) *soldShop {
	t.Helper()
	s := &soldShop{shop: shopOn(t, "standalone", 2, 10)}
	s.activity = client.Activity{ID: s.ActivityID, Key: []byte("key")}
	s.Secret = s.activity.Secret(s.Version)
	s.g = s.gateway(s.rdb, client.Options{})
	s.exec(`GRANT SELECT ON seckill.reservation_claim, seckill.order_evidence TO seckill_consumer`)
	s.register(s.Version)
	s.makeCurrent(s.Version)
	_, m := s.sent("winner")
	_, err := s.order(m, "o-1")
	s.must(err)
	s.must(s.c.MarkOrderCreated(t.Context(), m, "o-1"))
	s.sent("queued")
	return s
}

func (s *soldShop) exec(sql string) {
	s.t.Helper()
	saletest.Exec(s.t, s.owner, sql)
}

func (s *soldShop) register(version int64) {
	saletest.Register(s.t, s.owner.Config().ConnString(), reservation.Scope{ActivityID: s.ActivityID, SKUID: s.SKUID, Version: version}, 5, 5)
}

// newGateway sells all activities. With nil it has no login to PostgreSQL.
func (s *soldShop) newGateway(orders client.Querier) *client.Gateway {
	s.t.Helper()
	catalog, err := client.NewRedisCatalogOfAll(s.rdb, s.activity.Key)
	s.must(err)
	return s.gatewayOf(s.rdb, catalog, client.Options{Orders: orders})
}

// loseSale deletes what Redis has of the version and its buyers.
func (s *soldShop) loseSale() {
	s.lose(s.Sale, "winner")
	s.lose(s.Sale, "queued")
	s.must(s.rdb.Del(s.t.Context(), s.metaKey(0), s.metaKey(1)).Err())
}

// want asks in every way. Like an app, it repeats after SYSTEM_BUSY if it is owed another answer.
func (s *sale) want(g *client.Gateway, buyer string, purchase, lookup client.State, when ...any) {
	s.t.Helper()
	ctx, first, retry := s.t.Context(), s.click(buyer), s.click(buyer)
	retry.FirstAttempt = false
	reserve := func(r client.Request) client.State {
		result, err := g.Reserve(ctx, r)
		if err == nil && (result.Local || result.Unsent()) {
			s.t.Errorf("%v: %s is answered locally, or has taken a unit", when, buyer)
		}
		return heard(result.State(), err)
	}
	for _, call := range []struct {
		name string
		want client.State
		ask  func() client.State
	}{
		{"lookup", lookup, func() client.State {
			found, err := g.Lookup(ctx, client.Query{ActivityID: s.ActivityID, SKUID: s.SKUID, UserID: buyer, RequestID: first.RequestID})
			return heard(found.State, err)
		}},
		{"retry", purchase, func() client.State { return reserve(retry) }},
		{"unmarked request", purchase, func() client.State { return reserve(first) }},
		{"batch", purchase, func() client.State {
			a := g.ReserveAll(ctx, []client.Request{retry})[0]
			return heard(a.State(), a.Err)
		}},
	} {
		var got client.State
		stacktest.Await(s.t, "an answer other than SYSTEM_BUSY", func() bool {
			got = call.ask()
			return got != unknown || call.want == unknown
		})
		if got != call.want {
			s.t.Errorf("%v: the %s of %s is answered %s, want %s", when, call.name, buyer, got, call.want)
		}
	}
}

func TestABuyerIsBusyWhileTheirMessageMayBeQueued(t *testing.T) {
	t.Parallel()
	s := newSoldShop(t)
	g := s.gateway(s.rdb, client.Options{Orders: s.consumer})
	s.loseSale()
	s.exec(closeAll)
	s.want(g, "queued", unknown, unknown, "closed")
	s.exec(drainAll)
	s.want(g, "queued", notOnSale, nothing, "drained")
	s.want(g, "winner", client.StateOrderCreated, client.StateOrderCreated, "drained")
}
