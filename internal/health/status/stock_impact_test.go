package status

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/stock/reselling"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

func TestStockImpact(t *testing.T) {
	sale := healthy().Scopes[0].Scope.VersionID()
	three := []pgstore.SaleImpact{{Sale: sale, Units: 3, Lasted: 5 * time.Minute}}
	type given []func(*facts)
	unsold := func(f *facts) { f.seen.Stock.Unsold = three }
	lacking := func(f *facts) { f.seen.Stock.Lacking = three }
	withoutUnit := func(f *facts) { f.withoutUnit = three }
	unmeasured := func(f *facts) { f.seen.Stock = nil }
	filtered := func(f *facts) { f.Only = func(reservation.VersionID) bool { return false } }
	blocked := func(reason string) func(*facts) {
		return func(f *facts) { f.seen.Reselling = []pgstore.BlockedReselling{{Sale: sale, Units: 2, Reason: reason}} }
	}
	unclear := blocked(string(reselling.ReasonUnclear))
	for _, c := range []struct {
		name, status string
		given        given
		want         string // each symptom as "count kind:condition"
	}{
		{"healthy", SaleSelling, nil, ""},
		{"not measured", SaleSelling, given{unmeasured}, ""},
		{"unsold while selling", SaleSelling, given{unsold}, "3 units_unsold:" + UnitsUnsold},
		{"unsold while sold out", SaleSoldOut, given{unsold}, "3 units_unsold:" + UnitsUnsold},
		{"unsold while stopped", SaleStopped, given{unsold}, ""},
		{"unsold after the end", SaleEnded, given{unsold}, ""},
		{"lacking while selling", SaleSelling, given{lacking}, "3 units_lacking:" + OrdersWithoutStock},
		{"lacking while sold out", SaleSoldOut, given{lacking}, ""},
		{"orders without a unit after the end", SaleEnded, given{withoutUnit}, "3 orders_without_unit:" + OrdersWithoutStock},
		{"a blocked return alone raises no condition", SaleSelling, given{blocked("sold_above_orders")}, "2 " + kindResellingBlocked + ":"},
		{"an order without room is no symptom", SaleSelling, given{blocked(string(reselling.ReasonShopHasFewer))}, ""},
		{"an unclear order does", SaleSelling, given{unclear}, "2 " + kindResellingBlocked + ":" + UnitsUnsold},
		{"its units count once", SaleSelling, given{unclear, unsold}, "2 " + kindResellingBlocked + ":, 3 units_unsold:" + UnitsUnsold},
		{"another sale was asked for", SaleSelling, given{unsold, lacking, withoutUnit, unclear, filtered}, ""},
	} {
		f := healthy()
		for _, change := range c.given {
			change(f)
		}
		var symptoms []string
		for _, s := range f.stockImpact(sales{status: map[reservation.VersionID]string{sale: c.status}}) {
			symptoms = append(symptoms, fmt.Sprintf("%d %s:%s", s.count, s.kind, s.impacts))
		}
		if got := strings.Join(symptoms, ", "); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestUnsoldUnitsAreBlamedOnThrottlingOnlyIfReleasesWait(t *testing.T) {
	for _, c := range []struct {
		heldBack string // the job
		expired  int64
		want     string
	}{
		{worker.JobFencer, 3, "throttling"},
		{worker.JobCompensator, 3, "throttling"},
		{worker.JobScanner, 3, "unknown"},
		{worker.JobFencer, 0, "unknown"},
	} {
		f := healthy()
		sale := f.Scopes[0].Scope.VersionID()
		f.seen.Stock.Unsold = []pgstore.SaleImpact{{Sale: sale, Units: 3, Expired: c.expired}}
		f.jobs = []pgstore.Job{{Name: c.heldBack, LastResult: fmt.Appendf(nil, `{%q: 9}`, worker.CountHeldBack)}}
		if step := f.stockImpact(sales{status: map[reservation.VersionID]string{sale: SaleSoldOut}})[0].Step.EN; !strings.Contains(step, c.want) {
			t.Errorf("%+v: the advice is %q", c, step)
		}
	}
}

func TestOrdersAreCancelledOnlyIfNoRepairCanHelp(t *testing.T) {
	for _, c := range []struct {
		foundEmpty bool // by an earlier repair
		available  int64
		want       string
	}{
		{false, 5, "--repair"},
		{false, 0, "--repair"},
		{true, 5, "--repair"},
		{true, 0, "cancel the order"},
	} {
		f := healthy()
		scope := f.Scopes[0].Scope
		f.withoutUnit = []pgstore.SaleImpact{{Sale: scope.VersionID(), Units: 3}}
		f.drifts = []pgstore.Drift{{Scope: scope, WithoutUnit: 3}}
		f.awaitingUnit = map[reservation.Scope]bool{scope: c.foundEmpty}
		f.Snapshots[0].Available = c.available
		if step := f.stockImpact(sales{})[0].Step.EN; !strings.Contains(step, c.want) {
			t.Errorf("%+v: the advice is %q", c, step)
		}
	}
}

func TestOnlyAnOpenVersionIsAdvisedToAddStock(t *testing.T) {
	for closed := range len(healthy().Scopes) + 1 {
		f := healthy()
		for i := range closed {
			f.Scopes[i].State = reservation.ScopeClosed
		}
		advice := f.shortageAdvice(f.Scopes[0].Scope.VersionID()).EN
		if strings.Contains(advice, "sale supply") != (closed < len(f.Scopes)) {
			t.Errorf("%d of %d buckets are closed: %s", closed, len(f.Scopes), advice)
		}
	}
}
