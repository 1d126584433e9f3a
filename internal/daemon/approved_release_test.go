package daemon_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/repair/approval"
	"github.com/seckill/reconciler/internal/report/timeline"
	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// haltedWith has a halt for n silent buyers whose reservations have not expired. It returns them, and its preview.
func haltedWith(t *testing.T, n int) (*silentShop, []string, approval.Plan) {
	t.Helper()

	s := newSilentShop(t, 5)
	ids := s.sentAgo(n, 2*time.Minute)
	s.wantAfterPass(1, 0)

	plan, err := s.daemon.Approver().Propose(t.Context(), s.tasksOf(reservation.TaskReleaseStorm)[0], approval.Selection{Max: n, Many: true})
	if err != nil || len(plan.Proposals) != n {
		t.Fatalf("%v: %+v", err, plan)
	}

	return s, ids, plan
}

func (s *silentShop) timelineText() string {
	s.t.Helper()

	scopes, err := s.operator().Registry.Scopes(s.t.Context(), pgstore.ScopeFilter{ActivityID: s.scope.ActivityID})
	if err != nil {
		s.t.Fatal(err)
	}

	story := timeline.Read(s.t.Context(), s.operator(), scopes)
	lines := []string{story.Unread}
	for _, e := range story.Events {
		lines = append(lines, e.Plain(texts.English))
	}

	return strings.ToLower(strings.Join(lines, "\n"))
}

func TestAnApprovedReleaseIsFinalForAllWhoseOrderDidNotComeFirst(t *testing.T) {
	t.Parallel()

	const buyers = 6

	for _, ordered := range []int{0, 2, buyers} {
		for _, byFingerprint := range []bool{false, true} {
			t.Run(fmt.Sprint(ordered, " orders, by fingerprint: ", byFingerprint), func(t *testing.T) {
				t.Parallel()

				s, ids, plan := haltedWith(t, buyers)
				fingerprint, err := plan.Fingerprint()

				// While the operator reads the preview, the copies of the early resend move on.
				s.messageIs(reservation.MessageConsumed, ids[buyers/2:]...)
				s.orderAll(ids[:ordered])

				if byFingerprint && err == nil {
					plan, err = s.daemon.Approver().Shown(t.Context(), plan.Task, approval.Release, fingerprint)
				}
				if err != nil {
					t.Fatal(err)
				}

				report := s.applied(s.daemon, plan)
				if report.OrderedFirst() != ordered || report.Finished() != buyers || !report.Resolved {
					t.Errorf("%d ordered first: %+v", report.OrderedFirst(), report)
				}

				if err := s.is(reservation.StatusReleased, ids[ordered:]...); err != nil {
					t.Error(err)
				}

				s.wantAfterPass(0, buyers-ordered)
				if ordered < buyers { // otherwise the resends have really rescued too many
					s.wantTasks(taskkind.TaskDroppedMessages, 0)
				}

				if err := s.is(reservation.StatusOrderCreated, ids[:ordered]...); err != nil {
					t.Error(err)
				}

				told := s.timelineText()
				once := fmt.Sprintf("alice approved and released %d units", buyers-ordered)
				if ordered < buyers && (!strings.Contains(told, once) || strings.Count(told, "released ") != 1) {
					t.Errorf("the timeline:\n%s", told)
				}
			})
		}
	}
}

func TestARefusedReleaseKeepsItsHaltAndCanBeApprovedAgain(t *testing.T) {
	t.Parallel()

	s, ids, plan := haltedWith(t, 4)
	other := reservation.TaskReport{Kind: reservation.TaskReleaseStorm, Scope: s.scope.Tag(), Cause: "not_refenced", Count: 1}
	if err := s.operator().ReportTasks(t.Context(), []reservation.TaskReport{other}); err != nil {
		t.Fatal(err)
	}

	if report := s.applied(s.daemon, plan); report.Finished() != 0 {
		t.Fatalf("beside another halt: %+v", report.Results)
	}

	s.exec(`DELETE FROM seckill.manual_task WHERE cause = 'not_refenced'`)
	s.wantAfterPass(1, 0)
	s.decideTogether(approval.Release)

	if err := s.is(reservation.StatusReleased, ids...); err != nil {
		t.Error(err)
	}
}

func TestAnApprovalOfAnEarlierReleaseWaitsForTheExpiry(t *testing.T) {
	t.Parallel()

	s, ids, plan := haltedWith(t, 4)

	// This is what 0.12.0 stored.
	approvals := pgstore.Approvals{}
	var entries []pgstore.AuditEntry

	for _, id := range ids {
		approvals[id] = time.Now().UnixMilli()
		entries = append(entries, pgstore.AuditEntry{Actor: "alice", Action: "repair_ended", Scope: s.scope.Tag(), Subject: id, Detail: map[string]any{
			"task": "1", "kind": plan.Task.Kind, "action": "release", "outcome": "applied", "after": map[string]any{"status": "ENQUEUED"},
		}})
	}

	store := s.operator()
	if err := errors.Join(store.Tasks.ApproveReleases(t.Context(), plan.Task.ID, approvals), store.AuditEach(t.Context(), entries)); err != nil {
		t.Fatal(err)
	}

	s.step(daemon.JobFencer, daemon.JobEarlyRecovery)
	if told := s.timelineText(); s.fences() > 0 || !strings.Contains(told, "alice approved releasing 4 units") || strings.Contains(told, "released ") {
		t.Fatalf("%d fences before the expiry:\n%s", s.fences(), told)
	}

	s.mustOrder(ids[0])
	s.declineCopies(ids)
	s.expireNow(ids)
	s.wantAfterPass(0, 3)

	if told := s.timelineText(); !strings.Contains(told, "released 3 units") || strings.Count(told, "released ") != 1 {
		t.Errorf("after the expiry:\n%s", told)
	}
}
