//go:build integration

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/reservation"
)

// A buyer who got nothing is found while the sale runs, and after Redis has forgotten it.
func TestReportSale(t *testing.T) {
	t.Parallel()
	s := newOwnShop(t, 1)
	topic, group := stacktest.Topic(t, stacktest.Shared(t), 1)
	s.env = append(s.env, "RECONCILER_ROCKETMQ_TOPIC="+topic, "RECONCILER_ROCKETMQ_CONSUMER_GROUP="+group)
	s.buy(s.scope, "ann", "bob")
	s.reserve(s.scope, "rob", reservation.StatusEnqueued, reservation.StatusRejected)
	s.sql(`SELECT seckill.reject_reservation('rob', 'risk_control')`)
	s.run(exitDone, "sale close $SKU --version 1 --reason over")
	s.run(exitDone, "report sale $ACTIVITY", "2 of 10 units are sold", "Redis and PostgreSQL, now")
	s.run(exitDone, "run --once")

	s.inRedis(append([]any{"del"}, anys(s.redis.Keys(t.Context(), "seckill:{"+s.scope.Tag()+"}:*").Val())...)...)
	s.sql(`UPDATE seckill.scope SET starts_at = now() - interval '9 days', ends_at = now() - interval '8 days', retention_until = now() - interval '1 day'`)
	s.run(exitDone, "purge --yes --reason tidy")
	s.run(exitDone, "report sale $SKU", `Of 3 purchases that were answered "queued", 1 got no order`, "is accounted for", "consistent", "the report stored at")
	s.run(exitDone, "report sale $ACTIVITY --released --output csv", ",rob,rob,Refused by the shop,risk_control,")
	s.run(exitDone, "show user rob", "The shop refused the order at 2", "risk_control")
	s.run(exitDone, "show user ann --lang zh-Hans", "订单 o-ann 于 2")

	file := filepath.Join(t.TempDir(), "account.html")
	s.run(exitDone, "report sale $ACTIVITY --lang zh-Hans --file "+file)
	if page, err := os.ReadFile(file); err != nil || !strings.Contains(string(page), "可售 10 件，已售 2 件。") {
		t.Errorf("%v:\n%s", err, page)
	}
	s.sql(`INSERT INTO seckill.audit_log (actor, action, scope) VALUES ('ann', 'rebuild_started', $1)`, s.scope.Tag())
	if list := s.run(exitDone, "report sale $ACTIVITY --released --output csv", "warning: Redis lost records"); strings.Count(list, "\n") != 2 {
		t.Errorf("after a rebuild, want only the header and the buyer on stdout:\n%s", list)
	}
	s.run(exitFailed, "report sale --activity nobody", "no such sale is registered")
	s.run(exitFailed, "report sale $ACTIVITY --file a.jsonl", "want table, json, csv")
}

func TestReportSaleWithoutRedis(t *testing.T) {
	t.Parallel()
	s := newOwnShop(t, 1)
	s.buy(s.scope, "ann")
	s.env = append(s.env, "RECONCILER_REDIS_ADDRS="+stacktest.DeadAddr(t))
	if out := s.run(exitIncomplete, "report sale $ACTIVITY", "1 of 10 units are sold", "WHAT COULD NOT BE READ"); strings.Contains(out, "consistent") {
		t.Error(out)
	}
}

func anys(texts []string) (values []any) {
	for _, text := range texts {
		values = append(values, text)
	}
	return values
}
