//go:build integration

package reselling_test

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reconcile/render"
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

func TestLatePaymentsBeyondTheQuotaGetOnePieceOfAdvice(t *testing.T) {
	t.Parallel()

	for _, orders := range []int{1, 3} {
		t.Run(strconv.Itoa(orders), func(t *testing.T) {
			s := newWarehouse(t, 4, 400, freeColumn)
			s.payBeyondQuota(orders)

			for _, report := range []*reconcile.Report{s.compare(reconcile.Options{}), s.repair()} {
				s.equal("the verdict", report.Verdict, reconcile.VerdictDrift)
				s.equal("oversold", report.Summary[reconcile.CheckOversold], 1)
				s.equal("tasks", len(report.Tasks(func(string) bool { return true })), 1)
				s.equal("the advice", strings.Count(s.printStored(report, "table"), fmt.Sprintf("--add %d ", orders)), 1)

				for _, format := range []string{"table", "markdown", "html", "json"} {
					for _, wrong := range []string{"scope pause", "recount", "has lost", "--repair"} {
						s.equal(format+" says "+wrong, strings.Contains(s.printStored(report, format), wrong), false)
					}
				}
			}
		})
	}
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
			s.sql(statement)

			printed := s.printStored(s.compare(reconcile.Options{}), "table")
			s.equal("it advises a pause", strings.Contains(printed, "Stop selling"), true)
			s.equal("it blames Redis", strings.Contains(printed, "has lost"), strings.Contains(name, "has lost"))
		})
	}
}
