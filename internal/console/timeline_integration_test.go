//go:build integration

package console_test

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

func TestTheTimelineTheReportAndTheAuditPageTellOneStory(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.reserveFor("unsent", time.Hour)
	declined := lua.TransitionArgs{ReservationID: s.reserve("declined"), Target: reservation.StatusReleasePending}
	batch := s.daemon.Redis.Writer().Batch()
	batch.Transition(s.scopeOf("declined"), declined)
	if err := batch.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	const recoveries = `seckill.audit_log WHERE actor = 'reconciler' AND action IN ('messages_resent', 'units_released')`
	passes := func() error {
		for _, job := range []string{daemon.JobScanner, daemon.JobCompensator} {
			if _, err := s.daemon.Step(t.Context(), job); err != nil {
				return err
			}
		}
		if n := s.count(recoveries); n != 2 {
			return fmt.Errorf("%d audit entries of the daemon, want 2", n)
		}
		return nil
	}
	stacktest.Eventually(t, passes)
	if err := passes(); err != nil {
		t.Errorf("after idle passes: %v", err)
	}
	_, task := s.orphan()
	v := s.browser(changeToken)
	v.press(v.page(fmt.Sprint("/tasks/", task)), "approve", "<b>checked</b>")

	story := []string{"Sent 1 order message that no broker had confirmed", "The shop refused 1 buyer", "<b>checked</b>"}
	for _, page := range []string{s.activityPath(), "/account?activity=" + s.spec.ActivityID} {
		reads(t, v.page(page), story...)
		reads(t, v.page(page), "Opened: SKU", "200 units", "alice approved and released 1 unit: A reservation's record is missing", "!unit: its record was lost")
	}
	reads(t, v.page("/audit"), story[2], "Released 1 unit: the shop declined and gave no reason", story[0])
	reads(t, v.page("/account?activity="+s.spec.ActivityID), "Decisions by people 1")

	s.exec(`ALTER VIEW seckill.order_evidence RENAME TO gone`)
	reads(t, v.page(s.activityPath()), "events may be missing", story[0])
}

func TestDeclinedBuyersDoNotFillTheAuditTrail(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	const buyers, releases = 6, `seckill.audit_log WHERE action = 'units_released'`
	scope := s.scopeOf("0")
	for user, declined := 0, 0; declined < buyers; user++ {
		if s.scopeOf(strconv.Itoa(user)) != scope {
			continue
		}
		id := s.reserve(strconv.Itoa(user))
		if declined++; declined%2 == 0 {
			s.exec(`SELECT seckill.reject_reservation($1, 'risk_control')`, id)
		}
		batch := s.daemon.Redis.Writer().Batch()
		batch.Transition(scope, lua.TransitionArgs{ReservationID: id, Target: reservation.StatusReleasePending})
		if err := batch.Run(t.Context()); err != nil {
			t.Fatal(err)
		}
		stacktest.Eventually(t, func() error {
			_, err := s.daemon.Step(t.Context(), daemon.JobCompensator)
			if n := s.daemon.Redis.Snapshots(t.Context(), []reservation.Scope{scope})[0].ReleasedTotal; n != int64(declined) {
				return errors.Join(err, fmt.Errorf("%d units are released, want %d", n, declined))
			}
			return err
		})
	}
	if n := s.count(releases); n != 1 {
		t.Errorf("%d entries after %d passes, want only the first", n, buyers)
	}
	s.daemon.Close(t.Context())
	if n := s.count(`(SELECT generate_series(1, (detail ->> 'count')::int) FROM ` + releases + `) AS units`); n != buyers {
		t.Errorf("after a stop, the entries name %d units, want %d", n, buyers)
	}
}

// A return is audited before its script, so a crash, a failover or a skipped script makes an entry repeat it.
func TestTheTimelineCountsEachReturnOnce(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	for _, entry := range [][2]string{
		{"return", `["once", "undone", "skipped", "postponed", "paid-late"]`},
		{"return_skipped", `["skipped", "postponed"]`},
		{"order_got_unit", `["paid-late"]`},
		{"return", `["undone", "postponed", "paid-late"]`},
	} {
		s.exec(`INSERT INTO seckill.audit_log (actor, action, scope, detail) VALUES ('reconciler', $1, $2, jsonb_build_object('reservations', $3::jsonb))`,
			entry[0], s.scopeOf("ann").Tag(), entry[1])
	}
	v := s.browser(readToken)
	reads(t, v.page(s.activityPath()), "Put 5 units of cancelled orders back on sale", "!of those returns")
	reads(t, v.page("/audit"), "Put up to 8 units of cancelled orders back on sale; skipped 2 of those returns")

	// A restore between two returns has taken a unit again.
	s.exec(`INSERT INTO seckill.audit_log (actor, action, scope, subject, detail) VALUES
		('reconciler', 'repair_ended', $1, 'once', '{"check": "lost_reservation", "outcome": "done: restore"}'),
		('reconciler', 'return', $1, '', '{"reservations": ["once"]}')`, s.scopeOf("ann").Tag())
	reads(t, v.page(s.activityPath()), "Put 6 units of cancelled orders back on sale")
}

func TestACommandIsOneRowOfTheAuditPage(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.sellToo("88002", "88003")
	api := s.program(changeToken)
	api.header.Set("Reconciler-Actor", "ann")
	for _, action := range []string{"hold", "unhold"} {
		if status, answer := api.call(http.MethodPost, "/api/v1"+s.activityPath(), map[string]string{"action": action, "reason": "a check"}); status != http.StatusOK {
			t.Fatalf("%s: %d %v", action, status, answer)
		}
	}
	v := s.browser(readToken)
	page := v.page("/audit?by=ann")
	if rows := elements(page, "summary"); len(rows) != 2 || textOf(rows...) != "Lifted the hold in 3 SKUs Put repairs on hold in 3 SKUs" {
		t.Errorf("the rows are %q", textOf(rows...))
	}
	future, past := time.Now().UTC().Add(24*time.Hour).Format("2006-01-02T15:04"), "2020-01-01T00:00"
	reads(t, v.page("/audit?zone=UTC&since="+future), "No matching entries")
	reads(t, v.page("/audit?zone=UTC&until="+past), "No matching entries")
	reads(t, v.page("/audit?zone=UTC&since="+past+"&until="+future), "Lifted the hold")
	if status, page, _ := v.get("/audit?zone=UTC&since=" + future + "&until=" + past); status != http.StatusBadRequest || !strings.Contains(page, "ends before it begins") {
		t.Errorf("a reversed period gets status %d:\n%s", status, page)
	}
}

// A long command begins before a page's worth of others, and ends after them.
func TestEachAuditEntryIsCountedOnOnePage(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	const long = `INSERT INTO seckill.audit_log (actor, action, scope, command_id)
		SELECT 'ann', 'scope_hold', 'a:1:s:' || n || ':v:1:b:0', 'long' FROM generate_series($1::int, $2::int) AS n`
	s.exec(long, 1, 7)
	s.exec(`INSERT INTO seckill.audit_log (actor, action, subject, command_id) SELECT 'ann', 'job_paused', 'fencer', n FROM generate_series(1, 120) AS n`)
	s.exec(long, 8, 3007)
	v := s.browser(readToken)
	follow := func(page, text string) string {
		t.Helper()
		for _, a := range elements(page, "a") {
			if textOf(a) == text {
				return v.page(attribute(a, "href"))
			}
		}
		t.Fatalf("no link says %q", text)
		return ""
	}
	newest := v.page("/audit?by=ann")
	oldest := follow(newest, "Older entries")
	reads(t, newest, "on hold in 3,000 SKUs")
	reads(t, oldest, "on hold in 7 SKUs", "!Older entries")
	if n := strings.Count(newest+oldest, "Paused the job"); n != 120 {
		t.Errorf("%d of 120 commands are shown", n)
	}
	if rows := elements(follow(oldest, "All 7 entries"), "tr"); len(rows) != 1+7 {
		t.Errorf("the entries of the command are %q", textOf(rows...))
	}
}
