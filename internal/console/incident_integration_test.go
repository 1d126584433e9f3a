//go:build integration

package console_test

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/report/figures"
	"github.com/seckill/reconciler/internal/report/salereport"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

func settlingAtOnce(c *config.Config) { c.Fencer.Settle = time.Millisecond }

// refuse lets the shop's function refuse a buyer, and returns the reservation.
func (s *shop) refuse(user string) string {
	s.t.Helper()

	scope := s.scopeOf(user)
	id := saletest.NewPurchase(scope, user, "q-"+user).Reserve(s.t, saletest.Scripts(s.t, s.redis), time.Hour, reservation.StatusEnqueued)
	s.exec(`CREATE OR REPLACE FUNCTION shop.refuse_all(jsonb) RETURNS void LANGUAGE sql AS $$ SELECT seckill.refuse('risk_control') $$`)
	s.exec(`SELECT seckill.place_order($1, 'shop.refuse_all')`, map[string]any{
		"reservation_id": id, "user_id": user, "activity_id": scope.ActivityID, "sku_id": scope.SKUID, "activity_version": scope.Version, "bucket_id": scope.Bucket,
	})

	return id
}

func (s *shop) refuseAndRelease(user string) {
	s.t.Helper()

	id := s.refuse(user)
	batch := saletest.Scripts(s.t, s.redis).Batch()
	batch.Transition(s.scopeOf(user), lua.TransitionArgs{ReservationID: id, Target: reservation.StatusRejected})
	batch.Compensate(s.scopeOf(user), lua.CompensateArgs{ReservationID: id, UserID: user, Reason: "rejected"})
	if err := batch.Run(s.t.Context()); err != nil {
		s.t.Fatal(err)
	}
}

// erase deletes the activity's keys in Redis.
func (s *shop) erase() {
	s.t.Helper()

	eraseNode := func(ctx context.Context, node *redis.Client) error {
		keys, err := node.Keys(ctx, "seckill:{a:"+s.spec.ActivityID+":*").Result()
		for _, key := range keys {
			err = errors.Join(err, node.Del(ctx, key).Err())
		}

		return err
	}

	var err error

	switch client := s.redis.(type) {
	case *redis.ClusterClient:
		err = client.ForEachMaster(s.t.Context(), eraseNode)
	case *redis.Client:
		err = eraseNode(s.t.Context(), client)
	}

	if err != nil {
		s.t.Fatal(err)
	}
}

// loseAndRebuild erases the activity from Redis, and rebuilds it.
func (s *shop) loseAndRebuild() {
	s.t.Helper()

	s.erase()

	plan, err := s.daemon.Approver().Rebuilder().Run(s.t.Context(), s.spec.ActivityID, "olga", "Redis was flushed")
	if err != nil || !plan.Complete() {
		s.t.Fatalf("the rebuild: %+v, %v", plan, err)
	}
}

// saleReport first stores what is due, as the daemon does.
func (s *shop) saleReport() salereport.Figures {
	s.t.Helper()

	reader := s.daemon.SaleReports()
	if _, err := reader.StoreDue(s.t.Context(), time.Hour); err != nil {
		s.t.Fatal(err)
	}

	report, err := reader.Read(s.t.Context(), salereport.Query{ActivityID: s.spec.ActivityID})
	if err != nil {
		s.t.Fatal(err)
	}

	return report.Total
}

func TestARebuildKeepsTheStoredReportAndInventsNoZero(t *testing.T) {
	t.Parallel()

	for name, c := range map[string]struct {
		ended    bool
		released figures.Count
	}{"stored": {true, 2}, "still selling": {false, figures.Unknown}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, settlingAtOnce)
			s.sellUnits(s.spec.Scopes()[0], 3)
			s.refuseAndRelease("rob")
			s.refuseAndRelease("rita")
			if c.ended {
				s.exec(`UPDATE seckill.scope SET ends_at = now() - interval '1 second'`)
			}

			before := s.saleReport()
			s.loseAndRebuild()
			s.exec(`UPDATE shop.orders SET status = 'CANCELLED' WHERE user_id = 'buyer-7-0'`)
			s.exec(`UPDATE seckill.version_account SET looked_at = '2000-01-01'`)

			after := s.saleReport()
			if before.Daemon.Released != 2 || after.Daemon.Released != c.released || after.Units.Sold != 2 || after.Buyers.Refused != 2 {
				t.Errorf("before: %+v\nafter: %+v", before, after)
			}
			if c.ended && (before.Waits.Orders == 0 || after.Waits != before.Waits) {
				t.Errorf("the waits were %+v, and are %+v", before.Waits, after.Waits)
			}
		})
	}
}

func TestTheSearchAfterARebuild(t *testing.T) {
	t.Parallel()
	s := newShop(t, settlingAtOnce)
	winner := saletest.NewPurchase(s.scopeOf("ann"), "ann", "q-ann")
	winner.Reserve(t, saletest.Scripts(t, s.redis), time.Hour)
	if err := winner.Sell(t.Context(), s.db); err != nil {
		t.Fatal(err)
	}
	s.refuseAndRelease("rob")
	s.loseAndRebuild()

	v := s.browser(readToken)
	reads(t, v.search("ann"), "at an unknown time", "was created")
	reads(t, v.search("rob"), "The shop refused the order", "risk_control")
	reads(t, v.search("too-late"), "SOLD_OUT", "only by request id")

	for _, c := range []struct {
		keep    time.Duration
		cleared int64
	}{{72 * time.Hour, 0}, {24 * time.Hour, 1}} {
		s.exec(`UPDATE seckill.scope SET starts_at = now() - interval '3 days', ends_at = now() - interval '2 days', retention_until = now() - interval '2 days'`)

		cleared, _, err := s.daemon.Postgres.Purge.Page(t.Context(), pgstore.PurgeRefusedBuyers, c.keep, 100, "")
		if left := s.count(`seckill.reservation_claim WHERE user_id = 'rob'`); err != nil || cleared != c.cleared || int64(left) != 1-c.cleared {
			t.Errorf("keeping %s: %d cleared, %d left: %v", c.keep, cleared, left, err)
		}
	}
}

func TestTheSearchShowsTheUndecidedAndTheNewestOfManyReservations(t *testing.T) {
	t.Parallel()
	s := newShop(t)

	const user = "regular"
	var skus, ids []string
	for i := range 30 {
		skus = append(skus, fmt.Sprint("item-", i))
	}
	for i, scope := range s.sellToo(skus...) {
		purchase := saletest.NewPurchase(scope, user, fmt.Sprint("q-", i))
		ids = append(ids, purchase.Reserve(t, saletest.Scripts(t, s.redis), time.Hour))
		if i < 3 { // the oldest are still queued
			continue
		}
		if err := purchase.Sell(t.Context(), s.db); err != nil {
			t.Fatal(err)
		}
	}

	page := s.browser(readToken).search(user)
	reads(t, page, "10 older ones are omitted", "!decision table")
	for i, id := range ids {
		if shown := strings.Contains(page, id); shown != (i < 3 || i >= 13) {
			t.Errorf("reservation %d of 30 is shown: %t", i+1, shown)
		}
	}
}

func TestASearchHasAnAddressWithoutTheUser(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	id := s.reserveFor("user-0815", 15*time.Minute)

	v := s.browser(readToken)
	token := attribute(elements(v.page("/reservations"), "input")[0], "value")
	v.client.CheckRedirect = stay
	_, _, header := v.post("/reservations", url.Values{"form_token": {token}, "id": {"user-0815"}})

	address := header.Get("Location")
	if strings.Contains(address, "0815") {
		t.Errorf("the address names the user: %s", address)
	}
	reads(t, v.page(address), id)
	reads(t, v.page(address+"x"), "has expired", "!"+id)
	reads(t, s.browser(readToken).search("too-late"), "No match", "SOLD_OUT", "only by request id")
}

func TestTheSearchNamesAPausedEarlyRecovery(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	id := s.refuse("rob")
	s.exec(`INSERT INTO seckill.job (name) VALUES ('first-look') ON CONFLICT DO NOTHING`)

	v := s.browser(changeToken)
	reads(t, v.search(id), "within a second", "!is paused")

	v.submit("/jobs", "/jobs/first-look", url.Values{"action": {"pause"}, "reason": {"a test"}})
	reads(t, v.search(id), "in 60 minutes", "job first-look is paused")
}

func TestTheAuditTrailFindsApprovalsAndExports(t *testing.T) {
	t.Parallel()
	s := newShop(t, asOperator(t), settlingAtOnce)
	v := s.browser(changeToken)
	entries := func(query string) int {
		_, answer := s.program(readToken).call("GET", "/api/v1/audit?"+query, nil)
		return len(answer["entries"].([]any))
	}

	s.exec(`INSERT INTO seckill.audit_log (actor, action, detail) VALUES ('reconciler', 'repair_ended', '{"check": "status_behind"}')`)
	if n := entries("action=task_approved"); n != 0 {
		t.Errorf("%d approvals before the first", n)
	}

	s.loseAndRebuild()
	s.exec(`INSERT INTO seckill.audit_log (actor, action, detail) VALUES ('olga', 'repair_ended', '{"task": "1", "action": "recount"}')`)
	if n := entries("action=task_approved&by=olga"); n != 5 {
		t.Errorf("%d entries, want the start and the end of two buckets' rebuild, and a recount", n)
	}
	reads(t, v.page("/audit?action=task_approved"), "olga")

	if _, err := s.daemon.SaleReports().Released(t.Context(), salereport.Query{ActivityID: s.spec.ActivityID}, salereport.Export{Actor: "olga"}); err != nil {
		t.Fatal(err)
	}
	if n := entries("action=buyers_exported&activity=" + s.spec.ActivityID); n != 1 {
		t.Errorf("%d exports of the activity, want 1", n)
	}
}

func TestEveryPageLeavesCancelledOrdersOutOfTheSoldUnits(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.sellUnits(s.spec.Scopes()[0], 37)
	s.exec(`UPDATE shop.orders SET status = 'CANCELLED' WHERE user_id LIKE 'buyer-7-_' AND user_id < 'buyer-7-5'`)

	v := s.browser(readToken)
	reads(t, v.page(s.activityPath()), "Sold 32 ")
	reads(t, v.page(s.versionPath()), "Sold 32 ")
	reads(t, v.page("/"), " 32 163 ", " 32 163 ")
}

func TestTheListOfReportsReachesAnOldDrift(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.exec(`INSERT INTO seckill.reconcile_run (run_id, mode, selection, started_by, started_at, finished_at, verdict, scopes, findings, incomplete, report)
		SELECT 'run-' || age, 'quick', '{}', 'test', now() - age * interval '1 minute', now(), CASE age WHEN 150 THEN 'drift' ELSE 'consistent' END, 1, 0, 0, '{}'
		FROM generate_series(1, 160) AS age`)

	v := s.browser(readToken)
	for path, listed := range map[string]bool{"/reports": false, "/reports?verdict=drift": true, "/reports?before=run-100": true, "/reports?verdict=incomplete": false} {
		if strings.Contains(v.page(path), "/reports/run-150") != listed {
			t.Errorf("%s lists the drift: %t", path, !listed)
		}
	}
	if !strings.Contains(v.page("/reports"), "/reports?before=run-100") {
		t.Error("the first page does not lead to the second")
	}
}

func TestObserveModeOffersNoApproval(t *testing.T) {
	t.Parallel()
	s, _ := lostShop(t)
	orphan := newShop(t)
	_, task := orphan.orphan()
	cause := saletest.Value[string](t, orphan.db, `SELECT cause FROM seckill.manual_task WHERE id = $1`, task)

	for _, page := range []struct {
		of   *shop
		path string
	}{{s, s.activityPath() + "/rebuild"}, {orphan, fmt.Sprint("/tasks/", task)}, {orphan, "/tasks/group?kind=orphan_member&cause=" + cause + "&action=approve"}} {
		v := page.of.browser(changeToken)
		for _, mode := range []string{"act", "observe"} {
			v.submit("/", "/mode", url.Values{"mode": {mode}, "reason": {"a test"}})

			if offered := strings.Contains(v.page(page.path), `name="action" value="approve"`); offered != (mode == "act") {
				t.Errorf("in mode %s, %s offers an approval: %t", mode, page.path, offered)
			}
		}
	}
}

func TestARebuildSaysWhatIsUnfinished(t *testing.T) {
	t.Parallel()
	s, _ := lostShop(t)
	s.ask(reservation.Scope{ActivityID: "autumn", SKUID: "sku", Version: 1}, "config_missing", "redis_lost_it")

	v := s.browser(changeToken)
	reads(t, v.page(s.activityPath()+"/rebuild"), "!interrupted")
	s.exec(`UPDATE seckill.scope SET rebuild_transfers = '{}'`)
	reads(t, v.page(s.activityPath()+"/rebuild?progress=1"), "was interrupted")

	plan, err := s.daemon.Approver().Rebuilder().Run(t.Context(), s.spec.ActivityID, "olga", "Redis was flushed")
	if err != nil || !strings.Contains(fmt.Sprint(plan.Notes), "Activity autumn is still lost") {
		t.Errorf("%+v: %v", plan, err)
	}
}
