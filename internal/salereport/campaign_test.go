//go:build integration

package salereport_test

import (
	"errors"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/devstack/saletest"
	"github.com/seckill/reconciler/internal/salereport"
	"github.com/seckill/reconciler/reconcile"
)

func TestTheSKUsOfACampaignShareOneReconciliation(t *testing.T) {
	t.Parallel()
	s := newShop(t, 5)
	s.buy("ann", "CANCELLED", time.Second)
	s.scope.SKUID += "-leaking"
	saletest.Open(t, s.owner, s.db, s.scripts, s.scope, 5)
	s.buy("bob", "CANCELLED", time.Second)
	s.must(s.redis.HSet(t.Context(), s.scope.StockKey(), "available", 3, "reserved", 2).Err())
	check := func(a *salereport.Report) {
		t.Helper()
		sound, leaking := a.SKUs[0].Versions[0].Reconciliation, a.SKUs[1].Versions[0].Reconciliation
		if sound.Verdict != reconcile.VerdictConsistent || leaking.Verdict != reconcile.VerdictDrift || !sound.At.Equal(*leaking.At) {
			t.Errorf("%+v and %+v, want each its own verdict from the same run", sound, leaking)
		}
	}
	check(s.report())
	s.end()
	s.wantStored(2)
	s.reader.RedisErr = errors.New("down") // so the stored verdicts are shown
	check(s.report())
}
