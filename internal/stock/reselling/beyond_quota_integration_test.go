//go:build integration

package reselling_test

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/report/figures"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reconcile/render"
	"github.com/seckill/reconciler/reservation"
)

// payBeyondQuota sells out a quota of 4, and then has so many orders paid whose units were resold.
func (s *sale) payBeyondQuota(orders int) {
	s.t.Helper()

	late := s.sell(4)[:orders]
	s.cancel(late...)
	s.must(s.twice().Err)
	for _, name := range late {
		s.buy(s.scope, "after-"+name)
	}

	s.pay(late...)
}

// printStored renders a report as `report show` does.
func (s *sale) printStored(report *reconcile.Report, format string) string {
	s.t.Helper()

	encoded, err := json.Marshal(report)
	s.must(err)
	var stored reconcile.Report
	s.must(json.Unmarshal(encoded, &stored))

	var out strings.Builder
	s.must(render.Write(&out, format, &stored))

	return out.String()
}

func TestCoveredLatePaymentsAreOnlyANotice(t *testing.T) {
	t.Parallel()

	for name, c := range map[string]struct {
		columns string
		goods   int64
		closed  bool
	}{
		"free":                 {freeColumn, 400, false},
		"free, closed":         {freeColumn, 400, true},
		"counter":              {counterColumns, 400, false},
		"counter, just enough": {counterColumns, 7, false},
		"counter, closed":      {counterColumns, 400, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newWarehouse(t, 4, c.goods, c.columns)
			s.payBeyondQuota(3)
			if c.closed {
				s.sql(`UPDATE seckill.scope SET state = 'CLOSED'`)
				s.do("hset", reservation.DefaultKeyspace.Meta(s.scope), "state", "CLOSED")
			}
			s.must(s.twice().Err)
			s.sql(`UPDATE seckill.order_without_unit SET noted_at = noted_at - interval '2 minutes'`)

			for _, report := range []*reconcile.Report{s.compare(reconcile.Options{}), s.repair(), s.compare(reconcile.Options{Deep: true})} {
				s.equal("the verdict", report.Verdict, reconcile.VerdictConsistent)
				s.equal("tasks", len(report.Tasks(func(string) bool { return true })), 0)

				printed := s.printStored(report, "table") + s.printStored(report, "markdown")
				s.equal("the count is in "+printed, strings.Contains(printed, "from late payments"), true)
				s.equal("the notice is in "+printed, strings.Contains(printed, "late payments exceed the quota"), true)
				for _, wrong := range []string{"sale pause", "recount", "--add", "--repair"} {
					s.equal(wrong+" is in "+printed, strings.Contains(printed, wrong), false)
				}
			}

			s.equal("covered and uncovered orders", s.longWaits(), []int{3, 0})
			s.equal("the sale report", s.unitsInReport(), []figures.Count{7, 7, 0, 0})

			s.cancel("after-buyer0")
			s.want(s.twice(), "returned=1", 0)
			s.equal("after the next free unit", s.longWaits(), []int{2, 0})
		})
	}
}

func TestACoveredPaymentThatGetsItsUnitDuringARunIsNoOversale(t *testing.T) {
	t.Parallel()

	for _, orders := range []int{1, 3} {
		t.Run(strconv.Itoa(orders), func(t *testing.T) {
			s := newWarehouse(t, 4, 400, freeColumn)
			s.payBeyondQuota(orders)
			s.must(s.twice().Err)

			s.beforeHashes = func() { // the orders are counted, and the reservations come next
				s.beforeHashes = nil
				s.cancel("after-buyer0")
				s.want(s.twice(), "returned=1", 0)
			}

			report := s.compare(reconcile.Options{AwaitLatePayments: true})
			s.equal("the unit came meanwhile", s.beforeHashes == nil, true)
			s.equal("the tasks", kindsAndCauses(report), []string(nil))
			s.equal("the verdict", report.Verdict, reconcile.VerdictConsistent)
		})
	}
}

func TestLatePaymentsThatDeductNothingFromAnEmptyRowAreOversold(t *testing.T) {
	t.Parallel()

	for name, columns := range map[string]string{"counter": counterColumns, "free": freeColumn} {
		t.Run(name, func(t *testing.T) {
			s := newWarehouse(t, 4, 4, columns)
			s.payBeyondQuota(3)
			s.sql(`UPDATE shop.stock SET sold = 4`)
			s.must(s.twice().Err)
			s.sql(`UPDATE seckill.order_without_unit SET noted_at = noted_at - interval '2 minutes'`)

			s.equal("oversold", slices.Contains(kindsAndCauses(s.repair()), "oversold active"), true)
			s.equal("covered and uncovered orders", s.longWaits(), []int{0, 3})
			s.equal("the sale report", s.unitsInReport(), []figures.Count{4, 7, 0, -3})
		})
	}
}

func TestTheWaitsOfOneVersionHideNoneOfAnother(t *testing.T) {
	s := newWarehouse(t, 4, 4, counterColumns)
	s.startNextRound(0, 4)
	s.payBeyondQuota(3)
	s.sql(`UPDATE shop.stock SET sold = 4 WHERE sold > 0`)
	s.must(s.allocator().Note(t.Context(), []reservation.Ref{{Scope: s.scope, ID: "buyer0"}}))
	s.sql(`UPDATE seckill.order_without_unit SET noted_at = noted_at - interval '2 minutes'`)

	s.sql(`INSERT INTO seckill.order_without_unit (activity_id, sku_id, activity_version, bucket_id, reservation_id, noted_at)
		SELECT activity_id, sku_id, activity_version, bucket_id, 'old' || n, now() - interval '1 hour'
		FROM seckill.scope, generate_series(1, 1000) AS n WHERE activity_version < $1`, s.scope.Version)

	s.equal("covered and uncovered orders", s.longWaits(), []int{0, 1})
}

func TestOtherOversalesStillAdviseAPause(t *testing.T) {
	t.Parallel()

	for name, statement := range map[string]string{
		"the shop lacks the goods": `UPDATE shop.warehouse SET goods = 5`,
		"Redis has lost an order": `INSERT INTO shop.orders
			SELECT 'x', 'x', 'x', activity_id, sku_id, activity_version, bucket_id, 'x' FROM shop.orders LIMIT 1`,
	} {
		t.Run(name, func(t *testing.T) {
			s := newWarehouse(t, 4, 400, freeColumn)
			s.payBeyondQuota(3)
			saletest.BeyondQuota(t, s.db, func() { s.sql(statement) })

			printed := s.printStored(s.compare(reconcile.Options{}), "table")
			s.equal("it advises a pause", strings.Contains(printed, "Stop selling"), true)
			s.equal("it blames Redis", strings.Contains(printed, "has lost"), strings.Contains(name, "has lost"))
		})
	}
}
