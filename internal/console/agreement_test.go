//go:build integration

package console_test

import (
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

func TestAPageUsesOneReading(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.redis.HSet(t.Context(), reservation.DefaultKeyspace.Stock(s.sellToo("gone")[0]), "available", 0, "reserved", 50)
	if _, err := s.daemon.Monitor.Samples(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.reserveFor("buyer", time.Hour)
	const waited = 111 * time.Second
	if err := s.daemon.Postgres.NoteWaits(t.Context(), worker.Waits{
		Waits:  []worker.Wait{{Cause: worker.WaitQueued, Group: -1, Buyers: 1, Longest: waited, Sale: s.spec.ID()}},
		Scopes: map[string]time.Duration{s.scopeOf("buyer").Tag(): waited},
	}); err != nil {
		t.Fatal(err)
	}
	v := s.browser(changeToken)
	reads(t, v.page("/"), "has waited 111 s", "Create a sale", "Pause activity", "Stop all repairs",
		"Undecided 1", "Longest wait 111 s", "With problems 1", "selling no order for 111 s", "199 1 1 111 s")
	reads(t, v.page(s.activityPath()+"?show=sold_out"), "Sold out 1", "gone sold out", "!sku selling")
}

func TestTheAuditTrailIsFiltered(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.exec(`INSERT INTO seckill.audit_log (actor, action, scope, reason) VALUES ('ann', 'scope_state', 'a:1:s:tee:v:1:b:0', 'wrong price');
		INSERT INTO seckill.audit_log (actor, action, scope, reason) SELECT 'bob', 'scope_hold', 'a:11:s:tee2:v:1:b:0', 'deployment ' || n FROM generate_series(1, 101) AS n`)
	v := s.browser(readToken)
	for _, query := range []string{"by=ann", "action=scope_state", "activity=1", "sku=tee"} {
		reads(t, v.page("/audit?"+query), "wrong price", "!deployment")
	}
	reads(t, v.page("/audit?by=ann&sku=tee2"), "No matching entries")
	links := elements(v.page("/audit?by=bob"), "a")
	reads(t, v.page(attribute(links[len(links)-1], "href")), "deployment", "!wrong price")
}

func TestABuyersHistoryIsInTheReadersZone(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.buy(t, "buyer", s.reserveFor("buyer", time.Hour))
	v := s.browser(readToken)
	v.header.Set("Accept-Language", "zh")
	if !strings.Contains(v.search("buyer"), "（UTC）</time>") {
		t.Error("until the browser has sent its zone, the script must be able to convert the times")
	}
	v.header.Set("Cookie", "reconciler_zone=Asia/Shanghai")
	reads(t, v.search("buyer"), "Asia/Shanghai", "!UTC")
}
