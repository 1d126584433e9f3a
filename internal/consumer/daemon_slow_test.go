//go:build slow

package consumer_test

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/dev/demo/buyer"
	"github.com/seckill/reconciler/internal/dev/devstack/faultproxy"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
)

// One buyer is ordered, one refused, one dead-lettered, and one held past the expiry. None may pass for declined.
func TestSlowTheDaemonReadsWhatTheConsumerDid(t *testing.T) {
	t.Parallel()

	const ttl = 5 * time.Second

	s := openShop(t, stacktest.Shared(t))
	gateway := buyer.Service{Addr: stacktest.FreeAddr(t), Token: stacktest.GatewayToken}

	for _, sku := range []int{stocked, lockable, soldOut, withoutStockRow} {
		s.succeeds(s.command(nil, "sale", "create", "--activity", "1", "--sku", strconv.Itoa(sku), "--version", "1", "--total", "5", "--buckets", "1", "--starts", "now", "--ends", "+2h"))
	}

	cmd := s.command([]string{"GATEWAY_RESERVATION_TTL=" + ttl.String(), "GATEWAY_POSTGRES_URL=postgres://gateway@" + stacktest.DeadAddr(t) + "/shop"}, "gateway", "--config", s.dir+"/gateway.yaml")
	cmd.Env = slices.Concat(cmd.Env, stacktest.GatewaySettings(gateway.Addr, "a key"), stacktest.PatientGateway())
	stacktest.StartGateway(t, cmd)

	buy := func(sku int) {
		request := client.Request{ActivityID: "1", SKUID: strconv.Itoa(sku), UserID: "1", RequestID: "click-" + strconv.Itoa(sku)}
		stacktest.Await(t, "the gateway answers", func() bool { return gateway.Buy(t.Context(), request).Code != client.CodeSystemBusy })
	}

	proxy, err := faultproxy.Start(s.stack.Postgres().Addr())
	must(t, err)
	t.Cleanup(proxy.Close)

	login := s.parsedLogin()
	login.Host = proxy.Addr()
	p := s.startReady("CONSUMER_POSTGRES_URL=" + login.String())

	buy(stocked)
	buy(soldOut)
	buy(withoutStockRow)
	p.awaitCount("retry", 17)

	proxy.Set(faultproxy.Faults{Refuse: true})
	proxy.Reset()
	buy(lockable)
	p.awaitCount("none", 4*int(ttl.Seconds())) // It tries this message and the failing one once a second, so the reservation has expired.

	stacktest.Eventually(t, func() string {
		out, _ := s.command([]string{"MODE=act"}, "run", "--once").CombinedOutput() // An open task changes the exit status.
		if saletest.Value[bool](t, s.db, `SELECT EXISTS (SELECT FROM seckill.manual_task WHERE kind = 'dead_letter')`) {
			return ""
		}

		return "no task reports the dead letter:\n" + string(out)
	})

	proxy.Set(faultproxy.Faults{})
	p.Await("the held message has an outcome", func() bool { return p.count("ordered")+p.count("too_late") >= 2 })

	claims := saletest.Column[string](t, s.db, `SELECT concat(sku_id, ' ', outcome) FROM seckill.reservation_claim ORDER BY 1`)
	if !slices.Equal(claims, []string{"1 ORDER", "2 ORDER", "3 REJECTED"}) {
		t.Errorf("the claims by SKU are %q", claims)
	}
}
