//go:build integration

package rebuild_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/health/status"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/repair/rebuild"
	"github.com/seckill/reconciler/internal/report/salereport"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

func (s *shop) moveEnd(b reservation.Scope, by time.Duration) error {
	_, err := s.sales.Reschedule(s.ctx, sales.RescheduleRequest{
		ActivityID: b.ActivityID, SKUs: []string{b.SKUID}, Version: &b.Version,
		Actor: "alice", Reason: "the slot", Times: sales.Times{Ends: &sales.Instant{At: time.Now().Add(by), Relative: true}},
	})

	return err
}

func (s *shop) end(b reservation.Scope) {
	s.t.Helper()
	s.must(s.moveEnd(b, 0))
}

// storeReports also looks at the stored reports again, without waiting for their turn.
func (s *shop) storeReports() {
	s.t.Helper()
	s.exec(`UPDATE seckill.version_account SET looked_at = '-infinity'`)

	_, err := s.daemon.SaleReports().StoreDue(s.ctx, time.Hour)
	s.must(err)
}

// loseQuietly deletes the buckets' keys, and leaves it to the daemon to notice.
func (s *shop) loseQuietly(scopes ...reservation.Scope) {
	s.t.Helper()

	for _, scope := range scopes {
		s.must(s.redis.Del(s.ctx, s.redis.Keys(s.ctx, "*{"+scope.Tag()+"}*").Val()...).Err())
	}
}

func (s *shop) refuse(b reservation.Scope) saletest.Purchase {
	p := s.buyer(b)
	p.Reserve(s.t, s.scripts, time.Hour, reservation.StatusEnqueued, reservation.StatusRejected)
	s.exec(`SELECT seckill.reject_reservation($1, 'risk_control', $2)`, p.ID, b.Tag())

	stacktest.Await(s.t, "the release", func() bool {
		s.work(daemon.JobCompensator)
		return saletest.Hash(s.t, s.redis, b, p.ID)["status"] == string(reservation.StatusReleased)
	})

	return p
}

func TestOnlyASaleThatWasSeenOverNeedsNoRebuild(t *testing.T) {
	t.Parallel()

	s := newShop(t)
	endAndStore := func(b reservation.Scope) { s.end(b); s.storeReports() }
	queue := func(b reservation.Scope) { s.buyer(b).Reserve(t, s.scripts, time.Hour, reservation.StatusEnqueued) }
	sellInRedis := func(b reservation.Scope) {
		s.must(s.redis.HSet(s.ctx, reservation.DefaultKeyspace.Meta(b), "ends_at_ms", time.Now().Add(time.Hour).UnixMilli()).Err())
	}

	// Each history acts on the last of two buckets.
	cases := []struct {
		sku     string
		history func(reservation.Scope)
		drained bool
	}{
		{"over", endAndStore, true},
		{"ended-again", func(b reservation.Scope) { endAndStore(b); s.must(s.moveEnd(b, 30*time.Minute)); endAndStore(b) }, true},
		{"shortened-afterwards", func(b reservation.Scope) { endAndStore(b); s.must(s.moveEnd(b, -10*time.Second)) }, true},
		{"on-sale", func(reservation.Scope) { s.storeReports() }, false},
		{"not-seen", s.end, false},
		{"undecided", func(b reservation.Scope) { queue(b); endAndStore(b) }, false},
		{"extended", func(b reservation.Scope) { endAndStore(b); s.must(s.moveEnd(b, 30*time.Minute)) }, false},
		{"not-seen-again", func(b reservation.Scope) { endAndStore(b); s.must(s.moveEnd(b, 30*time.Minute)); s.end(b) }, false},
		{"end-lost-in-redis", func(b reservation.Scope) { s.end(b); sellInRedis(b); s.storeReports() }, false},
		{"sold-after-a-failover", func(b reservation.Scope) { endAndStore(b); sellInRedis(b); queue(b); s.storeReports() }, false},
		{"one-bucket-lost-before", func(b reservation.Scope) { s.loseQuietly(b); s.exec(endBehindRedis, b.SKUID); s.storeReports() }, false},
		{"imported", func(b reservation.Scope) {
			s.end(b)
			s.exec(`UPDATE seckill.scope SET imported = true WHERE sku_id = $1`, b.SKUID)
			s.storeReports()
		}, false},
	}

	for _, c := range cases {
		buckets := s.create(c.sku, 2)
		s.sell(buckets[0], 2)
		c.history(buckets[1])

		s.loseQuietly(slices.DeleteFunc(slices.Clone(buckets), func(b reservation.Scope) bool { return s.stock(b) == "lost" })...)
	}

	s.storeReports()
	s.work(daemon.JobScanner, daemon.JobFencer, daemon.JobReconcileQuick)

	report := s.reconcile()
	plan, err := s.Preview(s.ctx, s.activity)
	s.must(err)

	for _, c := range cases {
		b := reservation.Scope{ActivityID: s.activity, SKUID: c.sku, Version: 1}
		hasTask := saletest.Value[bool](t, s.db, `SELECT EXISTS (SELECT FROM `+openTasks+` AND scope = $1)`, b.Tag())
		planned := slices.ContainsFunc(plan.Versions, func(v *rebuild.Version) bool { return v.SKUID == c.sku })
		listed := slices.ContainsFunc(report.NotCheckedInRedis, func(at reconcile.Scope) bool { return at.Reservation() == b })

		if s.drained(b) != c.drained || listed != c.drained || hasTask == c.drained || planned == c.drained {
			t.Errorf("%s: drained for gateways: %t, listed as not checked: %t, has a task: %t, is rebuilt: %t", c.sku, s.drained(b), listed, hasTask, planned)
		}
	}
}

const endBehindRedis = `UPDATE seckill.scope SET ends_at = now() WHERE sku_id = $1`

// finances is what must not change while a sale stays ended and its orders stay the same.
func (s *shop) finances() (report salereport.Figures, verdict reconcile.Verdict, doubts string) {
	s.t.Helper()

	made, err := s.daemon.SaleReports().Read(s.ctx, salereport.Query{ActivityID: s.activity})
	s.must(err)

	list, err := s.daemon.SaleReports().Released(s.ctx, salereport.Query{ActivityID: s.activity}, salereport.Export{Actor: "alice"})
	s.must(err)

	return made.Total, made.Verdict, fmt.Sprint(made.Unread, list.Unread, list.Unknown, len(list.Buyers), list.Unnamed())
}

func TestADrainedSaleOutlivesRedisAndItsRebuild(t *testing.T) {
	t.Parallel()

	s := newShop(t)
	b := s.create("tee", 1)[0]
	sold := s.sell(b, 4)
	refused := s.refuse(b)
	s.cancel(sold[0])
	s.end(b)
	s.storeReports()

	figures, verdict, doubts := s.finances()
	wantUnchanged := func(when string) {
		t.Helper()

		for range 2 {
			f, v, d := s.finances()
			if diff := cmp.Diff(figures, f); diff != "" || v != verdict || d != doubts {
				t.Errorf("%s: %s, %s; before: %s, %s\n%s", when, v, d, verdict, doubts, diff)
			}
			s.storeReports()
		}

		for _, user := range []string{refused.UserID, sold[0].UserID} {
			if f, err := s.daemon.Inspector().User(s.ctx, user, status.In{}); err != nil || len(f.Unknown) > 0 {
				t.Errorf("%s, a buyer is in doubt: %v, %v", when, f.Unknown, err)
			}
		}
	}

	// A task from before the upgrade ends too.
	s.loseQuietly(b)
	s.must(s.Postgres.ReportTasks(s.ctx, pgstore.LostBucketTasks([]reservation.Scope{b})))

	for _, job := range []string{daemon.JobScanner, daemon.JobFencer, daemon.JobReselling, daemon.JobTransfer, daemon.JobReconcileQuick} {
		if _, err := s.daemon.Step(s.ctx, job); err != nil {
			t.Errorf("%s: %v", job, err)
		}
	}
	s.wantConsistent()
	wantUnchanged("lost")

	_, rollErr := s.sales.PlanRoll(s.ctx, sales.Roll{ActivityID: s.activity, Reopen: []string{b.SKUID}})
	for _, err := range []error{s.moveEnd(b, 30*time.Minute), rollErr} {
		s.wantText(err, "task approve --kind config_missing --activity "+s.activity)
	}

	s.rebuild(rebuild.Rebuilt)
	wantUnchanged("rebuilt")

	s.cancel(sold[1])
	if f, _, _ := s.finances(); f.Units.Sold != 2 || f.Buyers.Cancelled != 2 || f.Buyers.Refused != 1 || f.Units.Unexplained != 0 {
		t.Errorf("after a cancellation: %+v", f)
	}

	s.must(s.moveEnd(b, 30*time.Minute))
	s.sell(b, 1)
	if f, _, _ := s.finances(); f.Units.Sold != 3 || f.Buyers.Refused != 1 || s.drained(b) {
		t.Errorf("after an extension: %+v", f)
	}
}

func TestClosingARebuiltDrainedSaleChangesNoReport(t *testing.T) {
	t.Parallel()

	s := newShop(t)
	b := s.create("tee", 1)[0]
	s.cancel(s.sell(b, 4)[0])
	s.refuse(b)
	s.end(b)
	s.storeReports()

	figures, verdict, doubts := s.finances()

	s.loseQuietly(b)
	s.rebuild(rebuild.Rebuilt)
	s.close(b)

	for range 2 {
		f, v, d := s.finances()
		if diff := cmp.Diff(figures, f); diff != "" || v != verdict || d != doubts {
			t.Errorf("%s, %s; before: %s, %s\n%s", v, d, verdict, doubts, diff)
		}

		s.storeReports()
	}
}

func TestALatePaymentThatOversellsALostDrainedSaleIsReported(t *testing.T) {
	t.Parallel()

	const oversold = `seckill.manual_task WHERE kind = 'oversold' AND state = 'open'`

	s := newShop(t)
	b := s.create("tee", 1)[0]

	late := s.buyer(b)
	s.must(late.Sell(s.ctx, s.db))
	s.cancel(late)
	s.sell(b, 10)
	s.end(b)
	s.storeReports()
	s.loseQuietly(b)

	for _, step := range []struct {
		status string
		tasks  int
	}{{"CANCELLED", 0}, {"PAID", 1}, {"CANCELLED", 0}} {
		s.exec(`UPDATE shop.orders SET status = $1 WHERE reservation_id = $2`, step.status, late.ID)
		s.work(daemon.JobReconcileQuick)
		s.wantRows(step.tasks, oversold)
	}

	s.wantRows(0, openTasks)
}

func TestOnlyBuyersWhomALossMayConcernAreToldOfIt(t *testing.T) {
	t.Parallel()

	s := newShop(t)
	lostIn := s.activity
	b := s.create("tee", 1)[0]

	s.activity += "-other"
	other := s.create("tee", 1)[0]
	s.activity = lostIn

	winner := s.sell(b, 1)[0]
	cancelled := s.sell(b, 1)[0]
	elsewhereBefore := s.sell(other, 1)[0]
	s.cancel(cancelled)
	s.lose(b)
	s.rebuild(rebuild.Rebuilt)
	elsewhereAfter := s.sell(other, 1)[0]

	for user, want := range map[string]bool{
		winner.UserID: false, elsewhereAfter.UserID: false, cancelled.UserID: true, elsewhereBefore.UserID: true, "nobody": true,
	} {
		f, err := s.daemon.Inspector().User(s.ctx, user, status.In{})
		if told := strings.Contains(fmt.Sprint(f.Unknown), lostIn); told != want || (err != nil && !errors.Is(err, pgstore.ErrNotFound)) {
			t.Errorf("user %s: %v, %v; want a notice: %t", user, f.Unknown, err, want)
		}
	}
}

func TestAStoryNamesTheCancellationAndThePayment(t *testing.T) {
	t.Parallel()

	s := newShop(t)
	b := s.create("tee", 1)[0]
	p := s.sell(b, 1)[0]

	audit := func(action string) {
		s.must(s.Postgres.Audit(s.ctx, pgstore.AuditEntry{Actor: "reconciler", Action: action, Scope: b.Tag(), Detail: map[string]any{"reservations": []string{p.ID}}}))
	}
	story := func() string {
		e, err := s.daemon.Inspector().Reservation(s.ctx, p.ID, status.In{})
		s.must(err)

		return e.Story.EN
	}
	pay := func() { s.exec(`UPDATE shop.orders SET status = 'PAID'`) }

	if unpaid := story(); strings.Contains(unpaid, "paid") {
		t.Error(unpaid)
	}

	pay()
	s.wantText(story(), "The order is paid.")

	s.exec(`UPDATE shop.orders SET status = 'CANCELLED'`)
	audit("return")
	pay()
	s.wantText(story(), "The daemon found the order cancelled at 2")

	s.must(s.redis.Del(s.ctx, reservation.DefaultKeyspace.Reservation(b, p.ID)).Err())
	s.wantText(story(), "cancelled, and its unit went back on sale at 2")
	s.wantText(story(), "then paid late")

	audit("order_got_unit")
	s.wantText(story(), "The daemon saw the payment at 2")
}
