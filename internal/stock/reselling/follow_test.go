package reselling_test

import (
	"testing"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stock/sales"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reconcile"
)

func (s *sale) follow(dryRun bool) sales.Adjusted {
	s.t.Helper()
	done, err := s.operator().FollowShop(s.t.Context(), sales.Adjustment{SupplyRequest: transfer.SupplyRequest{Key: s.scope.VersionID()}, DryRun: dryRun})
	s.must(err)
	return done
}

func (s *sale) followDown() *reconcile.Report {
	s.t.Helper()
	return s.compare(reconcile.Options{Repair: &reconcile.RepairOptions{Actor: "test", Follower: s.keeper(), Approve: func(int) bool { return true }}})
}

func kindsAndCauses(r *reconcile.Report) (tasks []string) {
	for _, t := range r.Tasks(nil) {
		tasks = append(tasks, t.Kind+" "+t.Cause)
	}
	return tasks
}

func TestRedisFollowsTheShopsTotal(t *testing.T) {
	s := newSelling(t, 10)
	s.sell(3)
	s.sql(`UPDATE shop.stock SET total = 4`)
	report := s.repair()
	s.equal("a lower total", findings(report), []string{"error offers_too_many"})
	s.equal("the task", report.Tasks(nil)[0].Kind, "offers_too_many")
	s.equal("a dry run", []int64{s.follow(true).Units, s.available()}, []int64{-6, 7})
	s.equal("following", []int64{s.follow(false).Units, s.available()}, []int64{-6, 1})
	s.equal("following again", s.follow(false).Units, int64(0))
	s.equal("the shop's total", s.shopTotals(), "4")
	s.wantClean()

	s.sql(`UPDATE shop.stock SET total = 12`)
	report = s.followDown()
	s.equal("a higher total", findings(report), []string{"warning offers_too_few"})
	s.equal("its task", kindsAndCauses(report), []string{"offers_too_few followed_units_free"})
	s.equal("its verdict", report.Verdict, reconcile.VerdictConsistent)
	_, err := s.keeper().FollowDown(t.Context(), s.scope.VersionID())
	s.must(err)
	s.equal("only a person raises", s.available(), int64(1))
	s.approve(ledger.Permission{Raise: true})
	s.equal("an approval offers what was granted", s.available(), int64(7))
	report = s.repair()
	s.equal("the rest is a warning without a task", append(findings(report), kindsAndCauses(report)...), []string{"warning offers_too_few"})
	s.equal("following", []int64{s.follow(false).Units, s.available()}, []int64{2, 9})
	s.wantClean()

	s.sql(`UPDATE shop.stock SET total = 3`)
	s.followDown()
	s.sql(`UPDATE shop.stock SET total = 20`)
	s.approve(ledger.Permission{Raise: true})
	s.equal("what was followed up is granted too", s.available(), int64(9))

	s.sql(`DELETE FROM shop.stock`)
	s.equal("no row", findings(s.repair()), []string{"warning offers_too_few"})
	s.sql(`DROP VIEW seckill.stock_evidence`)
	s.wantClean()
}

func TestAWithdrawalDoesNotLowerTheShopTwice(t *testing.T) {
	s := newSelling(t, 10)
	s.sql(`UPDATE shop.stock SET total = 8`)
	_, err := s.operator().Adjustment(t.Context(), sales.Adjustment{SupplyRequest: transfer.SupplyRequest{Key: s.scope.VersionID(), Units: -3, Actor: "alice"}})
	s.must(err)
	s.equal("the shop's total", s.shopTotals(), "7")
	s.equal("available", s.available(), int64(7))
	s.wantClean()
}
