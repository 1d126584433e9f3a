package lua_test

import (
	"testing"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

var returnable = then(in(reservation.StatusOrderCreated), resv("updated_at_ms", "77"))

func returnArgs(*world) lua.ReturnArgs {
	return lua.ReturnArgs{ReservationID: rid, RequestID: request, UserID: user, UpdatedAtMS: 77}
}

func TestReturn(t *testing.T) {
	const created, foreign = reservation.StatusOrderCreated, "0|r9|3|QUEUED|u9"
	run := call((*lua.Batch).Return, returnArgs)
	refused := func(code lua.ReturnCode, status reservation.Status) lua.ReturnReply {
		return lua.ReturnReply{Code: code, Available: 9, Status: status}
	}
	done := lua.ReturnReply{Available: 10, MarkerDeleted: true}
	returned := func(w *world, d dump) {
		d.set(w, "stock", "available", "10", "reserved", "0", "returned_total", "1")
		d.set(w, shard(w), request, "10|r1|-1|ORDER_CANCELLED|u1")
		d.members(w, reservation.SendPending)
		d.members(w, reservation.ReservationExpiry)
		delete(d, resvKey)
		delete(d, "soldout")
		delete(d, "user:u1")
	}
	leftovers := func(w *world) {
		w.setText(soldOutKey(w), "1")
		w.setMember(reservation.SendPending, rid, 1)
		w.setMember(reservation.ReservationExpiry, rid, 1)
	}
	result := func(value string) func(*world) {
		return func(w *world) { w.setHash(shardKey(w), fields{request: value}) }
	}
	runCases(t, []scriptCase{
		{"nothing of it is left", then(returnable, leftovers), run, done, returned},
		{"a lost shard", then(returnable, noKey(shardKey)), run, done, returned},
		{"its result names a wrong user", then(returnable, result("0|r1|3|QUEUED|u9")), run, done, returned},
		{"another user's result stays", then(returnable, result(foreign)), run, done, func(w *world, d dump) {
			returned(w, d)
			d.set(w, shard(w), request, foreign)
		}},
		{
			"a newer marker stays", then(returnable, func(w *world) { w.setText(markerKey(w), otherRID) }), run,
			lua.ReturnReply{Available: 10},
			func(w *world, d dump) {
				returned(w, d)
				d.value(w, "user:u1", otherRID)
			},
		},
		{"again", then(returnable, noKey(hashKey)), run, refused(2, ""), nil},
		{"undecided", in(reservation.StatusEnqueued), run, refused(3, reservation.StatusEnqueued), nil},
		{"released", in(reservation.StatusReleased), run, refused(3, reservation.StatusReleased), nil},
		{"a wrong sum", then(returnable, stock("initial", "11")), run, refused(4, created), nil},
		{"nothing reserved", then(returnable, stock("initial", "9", "reserved", "0")), run, refused(4, created), nil},
		{"a damaged counter", then(returnable, stock("returned_total", "x")), run, refused(4, created), nil},
		{"another reservation", then(returnable, resv("reservation_id", "r9")), run, refused(5, created), nil},
		{"another user", then(returnable, resv("user_id", "u9")), run, refused(5, created), nil},
		{"another request", then(returnable, resv("request_id", "q9")), run, refused(5, created), nil},
		{"written since", then(returnable, resv("updated_at_ms", "78")), run, refused(6, created), nil},
	})
}
