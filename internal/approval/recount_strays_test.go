package approval_test

import (
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/approval"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// stray makes a reservation that neither an index nor a request result names.
func (s *shop) stray() string {
	s.t.Helper()
	ctx, id := s.t.Context(), s.reserve("ENQUEUED")
	request := s.hash(id)["request_id"]
	pipe := s.redis.Pipeline()
	pipe.HDel(ctx, s.scope.RequestKey(request), request)
	pipe.ZRem(ctx, s.scope.IndexKey(reservation.ReservationExpiry), id)
	if _, err := pipe.Exec(ctx); err != nil {
		s.t.Fatal(err)
	}
	return id
}

func (s *shop) wantRecount(kind string, outcome approval.Outcome, detail string) {
	s.t.Helper()
	s.compare()
	task := s.opened(kind)
	s.show(task, all)
	if r := s.mustApprove(task, all).Results; len(r) != 1 || r[0].Outcome != outcome || !strings.Contains(r[0].Detail.EN, detail) {
		s.t.Fatalf("got %+v, want %s with %q", r, outcome, detail)
	}
}

func TestRecountCountsAStray(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.sold()
	id := s.stray()
	s.setStock("available", units-7, "reserved", 7)
	s.pause()
	s.wantRecount(reconcile.CheckCountDrift, approval.Moved, id)
	s.wantStock(units-7, 7, 1)
	s.wantRecount(reconcile.CheckCountDrift, approval.Applied, "")
	s.wantStock(units-5, 5, 1)
}

func TestRecountIsRefusedBesideAStrayThatNeedsAPerson(t *testing.T) {
	t.Parallel()
	for check, damage := range map[string]func(s *shop, id string){
		reconcile.CheckMalformedReservation: func(s *shop, id string) {
			s.redis.HSet(s.t.Context(), s.scope.ReservationKey(id), "status", "?")
		},
		reconcile.CheckOrderCreatedWithoutOrder: func(s *shop, id string) {
			b := s.runner.Batch()
			b.Transition(s.scope, lua.TransitionArgs{ReservationID: id, Target: reservation.StatusOrderCreated, OrderID: "lost"})
			s.run(b)
		},
	} {
		t.Run(check, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			id := s.stray()
			damage(s, id)
			s.pause()
			s.wantRecount(reconcile.CheckCountDrift, approval.Refused, "`"+check+"` of `"+id+"`")
			s.wantStock(units-1, 1, 0)
		})
	}
}

func TestRecountWithoutScanOnlyTakesUnitsOffSale(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	user := "no-scan-" + s.scope.ActivityID
	if err := s.redis.ACLSetUser(t.Context(), user, "on", ">password", "~*", "&*", "+@all", "-scan").Err(); err != nil {
		t.Fatal(err)
	}
	defer s.redis.ACLDelUser(t.Context(), user)
	s.config.Redis.Username, s.config.Redis.Password = user, "password"
	s.approver = s.open().Approver()
	s.reserve()
	s.pause()

	s.setStock("available", units)
	s.wantRecount(reconcile.CheckInvariantBroken, approval.Applied, "")
	s.setStock("available", units-2, "reserved", 2)
	s.wantRecount(reconcile.CheckCountDrift, approval.Refused, "+scan")
	s.wantStock(units-2, 2, 0)
}
