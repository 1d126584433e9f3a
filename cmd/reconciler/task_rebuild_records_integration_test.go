//go:build integration

package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/report/salereport"
)

func TestARebuildOfSeveralActivitiesReportsTheStateAtItsEnd(t *testing.T) {
	t.Parallel()

	s := newTroubledShop(t, 1)
	for _, slot := range []string{"-b", "-c"} {
		s.run(exitDone, "sale create --activity "+s.sale.ActivityID+slot+" --sku slot --version 1 --total 10 --starts now --ends +1h")
	}

	s.redis.Del(t.Context(), s.redis.Keys(t.Context(), "*:"+s.sale.ActivityID+"-*").Val()...)
	s.loseActivity()
	s.run(exitIncomplete, "run --once")
	s.run(exitDone, rebuildCommand+" --yes", "2 other activities are still lost")

	if out := s.run(exitDone, "task approve --kind config_missing --reason flushed --yes -o json"); strings.Contains(out, "still lost") {
		t.Errorf("a rebuilt activity is called lost: %s", out)
	}
}

func TestARebuildIsOneDecisionWithOneNumberOfRestores(t *testing.T) {
	t.Parallel()

	s := newTroubledShop(t, 1)
	for sku := range 4 {
		s.run(exitDone, fmt.Sprint("sale create $ACTIVITY --version 1 --total 10 --starts now --ends +1h --sku more", sku))
	}

	// Zoe pays after her unit was returned.
	s.sell(buyers(3)...)
	s.set("RETURNS_ENABLED=true")
	s.cancel("zoe")
	s.run(exitDone, "reconcile --deep --repair --yes")
	s.sql(`UPDATE shop.orders SET status = 'PAID'; UPDATE shop.stock SET sold = 4 WHERE sold > 0`)
	s.run(exitDone, "reconcile --deep --repair --yes")

	s.loseActivity()
	s.run(exitDone, rebuildCommand+" --yes")

	var report salereport.Report
	wantJSON(t, s.run(exitDone, "report sale $ACTIVITY --output json"), &report)

	told := strings.ToLower(fmt.Sprint(report.Timeline.Events))
	if d := report.Total.Daemon; d.Decided != 1 || d.Restored != 4 || !strings.Contains(told, "restored 4 reservations") || strings.Count(told, "restored ") != 1 {
		t.Errorf("want 1 decision and 4 restores: %+v\n%s", d, told)
	}
}
