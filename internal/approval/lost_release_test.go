package approval_test

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/approval"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

func TestOrderAfterReleaseWithoutItsHash(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	id, other := s.reserve("ENQUEUED", "RELEASE_PENDING"), s.reserve("ENQUEUED", "RELEASE_PENDING")
	for _, one := range []string{id, other} {
		s.release(one)
		s.mustOrder(one)
	}
	s.compare()
	task, marker := s.opened(reservation.TaskOrderAfterRelease), s.scope.UserKey(s.hash(id)["user_id"])
	approve := func(status reservation.Status, reserved int64) {
		t.Helper()
		wantOutcomes(t, s.mustApprove(task, only(id)), map[approval.Outcome]int{approval.Applied: 1})
		s.wantStatus(id, status)
		s.wantStock(units-reserved, reserved, 2)
	}

	s.redis.Del(t.Context(), s.scope.ReservationKey(id))
	s.pause()
	if p := s.show(s.task(reconcile.CheckCountDrift), all).Proposals[0]; p.Action != approval.None || !strings.Contains(p.Why.EN, task.Kind) {
		t.Errorf("a recount must wait for the task: %+v", p)
	}
	approve(reservation.StatusReleased, 0)
	approve(reservation.StatusOrderCreated, 1)

	// The task is still open for the other one. A second loss must not cost a second unit.
	s.redis.Del(t.Context(), s.scope.ReservationKey(id), marker)
	approve(reservation.StatusOrderCreated, 1)
}

func TestProposalsForLostReleases(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	ctx := t.Context()
	lose := func(withRequest bool) (id, user string) {
		id = s.reserve("ENQUEUED", "RELEASE_PENDING")
		s.release(id)
		s.mustOrder(id)
		hash := s.orphan(id)
		if withRequest {
			s.redis.HDel(ctx, s.scope.RequestKey(hash["request_id"]), hash["request_id"])
		}
		return id, hash["user_id"]
	}
	unsampled, _ := lose(false)
	traceless, _ := lose(true)
	cancelled, _ := lose(true)
	s.exec(`UPDATE shop.orders SET status = 'CANCELLED' WHERE reservation_id = $1`, cancelled)
	overtaken, user := lose(true)
	s.redis.Set(ctx, s.scope.UserKey(user), s.reserve(), time.Hour)

	task := s.task(reservation.TaskOrderAfterRelease)
	task.Sample, task.Count = []string{traceless, cancelled, overtaken}, 4
	got := map[string]approval.Action{}
	for _, p := range s.show(task, all).Proposals {
		got[p.ID] = p.Action
	}
	want := map[string]approval.Action{unsampled: approval.RestoreReleased, traceless: approval.Restore, overtaken: approval.None}
	if !maps.Equal(got, want) {
		t.Errorf("proposed %v, want %v", got, want)
	}
}
