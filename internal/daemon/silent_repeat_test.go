package daemon_test

import (
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/repair/approval"
	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/reservation"
)

// wantSends checks how often the daemon has sent each message.
func (s *silentShop) wantSends(want string, ids ...string) {
	s.t.Helper()

	for _, id := range ids {
		if h := s.hash(id); h["send_count"] != want || h["resend_count"] != "" {
			s.t.Fatalf("want %q sends: %v", want, h)
		}
	}
}

// lastSentAgo moves all times of the reservations into the past.
func (s *silentShop) lastSentAgo(ago time.Duration, ids ...string) {
	s.t.Helper()

	for _, id := range ids {
		atMS := time.Now().Add(-ago).UnixMilli()
		s.redis.HSet(s.t.Context(), reservation.DefaultKeyspace.Reservation(s.scope, id), "reserved_at_ms", atMS, "updated_at_ms", atMS, "last_sent_at_ms", atMS)
	}
}

func TestAConsumedMessageWithoutAClaimIsSentAgain(t *testing.T) {
	t.Parallel()

	s := newSilentShop(t, 5)
	skipped := s.enqueued(40 * time.Second)
	declined := s.enqueued(40 * time.Second)
	inWork := s.enqueued(-time.Hour / 2)

	s.wantAfterPass(0, 0)
	s.wantSends("1", skipped, declined)

	s.mustOrder(skipped)
	s.states.Clear()
	s.restart()
	s.wantAfterPass(0, 0)
	s.wantSends("1", declined)
	s.wantSends("", inWork)

	for _, step := range []struct {
		after time.Duration
		sends string
	}{{50 * time.Second, "1"}, {70 * time.Second, "2"}, {70 * time.Second, "2"}, {130 * time.Second, "3"}, {30 * time.Minute, "3"}} {
		s.lastSentAgo(step.after, declined)
		s.states.Clear()
		s.restart()
		s.wantAfterPass(0, 0)
		s.wantSends(step.sends, declined)
	}

	s.expireNow([]string{declined})
	s.eventually(patience, func() error {
		s.step(daemon.JobFencer)
		return s.is(reservation.StatusReleased, declined)
	})

	if err := s.is(reservation.StatusOrderCreated, skipped); err != nil {
		t.Error(err)
	}
}

func TestAConsumedMessageIsSentOnceAPauseEnds(t *testing.T) {
	t.Parallel()

	s := newSilentShop(t, 5)
	id := s.enqueued(40 * time.Second)

	s.exec(`INSERT INTO seckill.job (name, paused, paused_by) VALUES ('fencer', true, 'ann') ON CONFLICT (name) DO UPDATE SET paused = true, paused_by = 'ann'`)
	s.step(daemon.JobEarlyRecovery)
	s.wantSends("", id)

	s.exec(`DELETE FROM seckill.job`)
	stacktest.Await(t, "the early resend", func() bool {
		s.step(daemon.JobEarlyRecovery)
		return s.hash(id)["send_count"] == "1"
	})
}

func TestAQueuedRepeatHidesNoFaultyConsumer(t *testing.T) {
	t.Parallel()

	s := newSilentShop(t, 5)
	ids := s.sentAgo(5, 40*time.Second)
	s.step(daemon.JobEarlyRecovery)
	s.wantSends("1", ids...)

	for _, id := range ids { // the minute passes, and no copy is consumed
		sentMS := time.Now().Add(-2 * time.Minute).UnixMilli()
		s.redis.HSet(t.Context(), reservation.DefaultKeyspace.Reservation(s.scope, id), "reserved_at_ms", sentMS, "updated_at_ms", sentMS)
	}

	s.messageIs(reservation.MessageDead, ids[2:]...)
	s.restart()
	s.wantAfterPass(1, 0)

	s.expireNow(ids[:1])
	s.decideTogether(approval.Release)
	s.wantAfterPass(0, 5) // one decision covers them, and no queued copy can undo it
}

func TestRescuedBuyersCountAgainstTheConsumer(t *testing.T) {
	t.Parallel()

	for dropped, tasks := range map[int]int{2: 0, 5: 1} {
		s := newSilentShop(t, 5)
		ids := s.sentAgo(dropped, 50*time.Second)
		silentAt := time.Now().Add(11 * time.Second)

		s.step(daemon.JobEarlyRecovery)
		s.wantSends("1", ids...)

		for _, id := range ids {
			s.mustOrder(id)
		}

		stacktest.Await(t, "the minute to pass", func() bool { return time.Now().After(silentAt) })
		s.wantAfterPass(0, 0)

		if open := s.tasksOf(taskkind.TaskDroppedMessages); len(open) != tasks || (tasks > 0 && open[0].Count != int64(dropped)) {
			t.Errorf("after %d dropped messages: %+v", dropped, open)
		}
	}
}
