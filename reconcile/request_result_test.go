//go:build integration

package reconcile_test

import (
	"strings"
	"testing"

	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// A request result with a wrong number is malformed. It still proves that the unit is deducted, because restore.lua
// reads only its code and reservation. So the reservation is found, and gets no second unit.
func TestMalformedResultProvesTheUnit(t *testing.T) {
	s := one(t, 1)
	b := settled(t, s)[0]
	clean(t, s, "before the fault")
	s.do("del", reservation.DefaultKeyspace.Reservation(b.scope, b.id))
	s.do("del", reservation.DefaultKeyspace.User(b.scope, b.user))
	s.do("hset", reservation.DefaultKeyspace.Request(b.scope, b.user), b.user, "0|"+b.id+"|many|QUEUED|"+b.user)

	r := s.run(s.deep())
	lost, result := only(t, r, b.id), only(t, r, b.user)
	if lost.Check != reconcile.CheckLostReservation || lost.Evidence.Redis["unit_deducted"] != true {
		t.Errorf("the reservation: %+v", lost)
	}
	if result.Check != reconcile.CheckRequestResultMismatch || !strings.Contains(result.Message, "remaining") ||
		result.Evidence.Redis["value"] != "0|"+b.id+"|many|QUEUED|…" {
		t.Errorf("the result: %+v", result)
	}
	if len(r.Findings) != 2 {
		t.Errorf("findings: %+v", r.Findings)
	}

	o := s.deep()
	o.Repair = approved()
	s.run(o)
	s.run(o) // repairs the marker, which can be found missing only once the hash is back
	clean(t, s, "after the repair")
}
