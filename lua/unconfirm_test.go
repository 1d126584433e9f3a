package lua_test

import (
	"testing"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

func unconfirmArgs(w *world) lua.UnconfirmArgs {
	return lua.UnconfirmArgs{ReservationID: rid, NowMS: w.base + 5}
}

func TestUnconfirm(t *testing.T) {
	const created, pending = reservation.StatusOrderCreated, reservation.StatusReleasePending
	run := call((*lua.Batch).Unconfirm, unconfirmArgs)
	ordered := then(in(created), resv("order_id", "o1"))
	unconfirmed := func(w *world, d dump) {
		d.set(w, resvKey, "status", string(pending), "order_id", "", "updated_at_ms", itoa(w.base+5))
		d.members(w, reservation.ReservationExpiry, member(w.base+5))
	}
	runCases(t, []scriptCase{
		{"it is due for its release", ordered, run, lua.UnconfirmReply{Status: pending}, unconfirmed},
		{"an earlier release stays accounted for", then(ordered, resv("released_at_ms", "3")), run, lua.UnconfirmReply{Status: pending}, func(w *world, d dump) {
			unconfirmed(w, d)
			d.set(w, "stock", "returned_after_release", "1")
		}},
		{"again", in(pending), run, lua.UnconfirmReply{Code: 3, Status: pending}, nil},
		{"released", in(reservation.StatusReleased), run, lua.UnconfirmReply{Code: 3, Status: reservation.StatusReleased}, nil},
		{"lost", then(ordered, noKey(hashKey)), run, lua.UnconfirmReply{Code: 2}, nil},
		{"another reservation", then(ordered, resv("reservation_id", "r9")), run, lua.UnconfirmReply{Code: 4, Status: created}, nil},
	})
}
