//go:build integration

package daemon_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/repair/approval"
	"github.com/seckill/reconciler/reservation"
)

func (s *silentShop) approve(kind string, most int) approval.Report {
	s.t.Helper()
	plan, err := s.daemon.Approver().Propose(s.t.Context(), s.tasksOf(kind)[0], approval.Selection{Max: most, Many: true})
	if err != nil {
		s.t.Fatal(err)
	}
	return s.applied(s.daemon, plan)
}

func TestWhenSilentReservationsHalt(t *testing.T) {
	t.Parallel()
	const old, older, oldest = 2 * time.Minute, 3 * time.Minute, 4 * time.Minute
	for name, c := range map[string]struct {
		percent         float64
		silent          [3]int
		age, orderedAge time.Duration
		ordered, halts  int
	}{
		"a few":                           {silent: [3]int{1, 1}, age: older},
		"half of the activity":            {percent: 50, silent: [3]int{2, 2}, age: older, ordered: 4, orderedAge: old},
		"above the limit together":        {silent: [3]int{2, 1}, age: older, ordered: 6, orderedAge: old, halts: 2},
		"more than half":                  {percent: 50, silent: [3]int{2, 2}, age: older, ordered: 3, orderedAge: old, halts: 2},
		"a raised share":                  {percent: 60, silent: [3]int{2, 2}, age: older, ordered: 3, orderedAge: old},
		"late orders of earlier buyers":   {percent: 50, silent: [3]int{2, 2}, age: older, ordered: 10, orderedAge: oldest, halts: 2},
		"one bucket would pass its limit": {percent: 50, silent: [3]int{3, 1}, age: older, ordered: 10, orderedAge: old, halts: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSilentShop(t, max(c.percent, 5))
			s.skus[2].orderAll(s.skus[2].sentAgo(c.ordered, c.orderedAge))
			for i, n := range c.silent {
				s.skus[i].sentAgo(n, c.age)
			}
			s.wantAfterPass(c.halts, 0)
		})
	}
}

func TestAnApprovalReleasesSilentBuyersAtOnceAndQueuedOnesAtTheirExpiry(t *testing.T) {
	t.Parallel()
	s := newSilentShop(t, 5)
	s.sentAgo(6, 3*time.Minute)
	inFlight := s.sentAgo(3, 2*time.Minute)
	beyondMax := s.sentAgo(3, 90*time.Second)
	s.messageIs(reservation.MessagePending, slices.Concat(inFlight, beyondMax)...)
	s.wantAfterPass(1, 0)
	s.approve(reservation.TaskReleaseStorm, 5)
	s.wantAfterPass(1, 5)
	s.approve(reservation.TaskReleaseStorm, 1+len(inFlight))

	s.restart()
	s.messageIs(reservation.MessageConsumed, inFlight...)
	s.wantAfterPass(0, 6)
	s.declineCopies(inFlight)
	s.expired(reservation.StatusReleasePending) // the budget is untouched
	s.wantAfterPass(0, 7)

	s.states.Clear()
	s.expireNow(slices.Concat(inFlight, beyondMax))
	s.wantAfterPass(1, 10)
	s.decideTogether(approval.Release)
	s.wantAfterPass(0, 13)
}

func TestRejectionsAndApprovedDeadLettersUseNoBudget(t *testing.T) {
	t.Parallel()
	s := newSilentShop(t, 5)
	reject := func(n int, ago time.Duration) {
		for _, id := range s.sentAgo(n, ago) {
			s.walk(id, reservation.StatusRejected)
		}
	}
	wantReports := func(want int) {
		t.Helper()
		if got := len(s.tasksOf(reservation.TaskRejectionStorm)); got != want {
			t.Fatalf("%d tasks rejection_storm, want %d", got, want)
		}
	}
	dead := s.sentAgo(3, 5*time.Minute)
	s.messageIs(reservation.MessageDead, dead...)
	s.expireNow(dead)
	reject(3, 2*time.Minute)
	s.orderAll(s.sentAgo(3, time.Minute))
	s.wantAfterPass(0, 3)
	wantReports(0)
	s.approve(reservation.TaskDeadLetter, 3)
	s.wantAfterPass(0, 6)
	for range 3 {
		s.expired(reservation.StatusReleasePending)
	}
	s.wantAfterPass(1, 8)

	reject(4, 0)
	s.wantAfterPass(1, 12)
	wantReports(1)
	s.config.Fencer.MaxRelease.Window = time.Millisecond
	s.restart()
	s.wantAfterPass(1, 12)
	wantReports(0)
}

// Once the sale has expired from Redis, the claim is the only record of that reason.
func TestTheFenceOfARejectionKeepsTheShopsReason(t *testing.T) {
	t.Parallel()
	s := newSilentShop(t, 5)
	ids := s.sentAgo(1, time.Minute)
	s.walk(ids[0], reservation.StatusRejected)
	s.redis.HSet(t.Context(), reservation.DefaultKeyspace.Reservation(s.scope, ids[0]), "release_reason", "no_address")
	s.exec(`INSERT INTO seckill.redis_rejection VALUES ('old', now() - interval '2 days'), ('recent', now() - interval '1 hour')`)
	s.wantAfterPass(0, 1)
	var reason string
	err := s.db.QueryRow(t.Context(), `SELECT reason FROM seckill.reservation_claim WHERE reservation_id = $1`, ids[0]).Scan(&reason)
	if err != nil || reason != "no_address" {
		t.Errorf("reason %q: %v", reason, err)
	}
	recorded, err := s.operator().RecordedRejections(t.Context(), []string{ids[0], "old", "recent"})
	if err != nil || len(recorded) != 2 || recorded["old"] {
		t.Errorf("recorded %v, want all but the old one: %v", recorded, err)
	}
}

func TestDeadLettersApprovedOverHTTPCountUnlessAMaxWasStated(t *testing.T) {
	t.Parallel()
	for stated, released := range map[bool]int{false: 2, true: 3} {
		s := newSilentShop(t, 5)
		dead := s.sentAgo(3, time.Minute)
		s.messageIs(reservation.MessageDead, dead...)
		s.expireNow(dead)
		s.wantAfterPass(0, 0)
		approver, task := s.daemon.Approver(), s.tasksOf(reservation.TaskDeadLetter)[0]
		plan, errPropose := approver.Propose(t.Context(), task, approval.Selection{Many: stated})
		fingerprint, errFingerprint := plan.Fingerprint()
		plan, errShown := approver.Shown(t.Context(), task, "", fingerprint)
		if err := errors.Join(errPropose, errFingerprint, errShown); err != nil {
			t.Fatal(err)
		}
		s.applied(s.daemon, plan)
		s.wantAfterPass(len(dead)-released, released)
	}
}
