package lua_test

import (
	"testing"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

func renumberArgs(*world) lua.RenumberArgs {
	return lua.RenumberArgs{ReservationID: rid, Seen: "o1", OrderID: "o2"}
}

func TestRenumber(t *testing.T) {
	const created, enqueued = reservation.StatusOrderCreated, reservation.StatusEnqueued
	run := call((*lua.Batch).Renumber, renumberArgs)
	answer := func(code lua.RenumberCode, status reservation.Status) lua.RenumberReply {
		return lua.RenumberReply{Code: code, Status: status}
	}
	renumbered := func(w *world, d dump) { d.set(w, resvKey, "order_id", "o2") }
	fill := call((*lua.Batch).Renumber, func(*world) lua.RenumberArgs { return lua.RenumberArgs{ReservationID: rid, OrderID: "o2"} })
	remove := call((*lua.Batch).Renumber, func(*world) lua.RenumberArgs { return lua.RenumberArgs{ReservationID: rid, Seen: "o1"} })
	removed := func(w *world, d dump) { d.set(w, resvKey, "order_id", "", "reconciler/lost_order_id", "o1") }
	runCases(t, []scriptCase{
		{"decided", then(in(created), resv("order_id", "o1")), run, answer(0, created), renumbered},
		{"undecided", then(in(enqueued), resv("order_id", "o1")), run, answer(0, enqueued), renumbered},
		{"again", then(in(created), resv("order_id", "o2")), run, answer(1, created), nil},
		{"missing", nothing, run, answer(2, ""), nil},
		{"a later number", then(in(created), resv("order_id", "o3")), run, answer(3, created), nil},
		{"no number", in(enqueued), run, answer(3, enqueued), nil},
		{"an empty number is filled", then(in(created), resv("order_id", "")), fill, answer(0, created), renumbered},
		{"an absent number is filled", in(enqueued), fill, answer(0, enqueued), renumbered},
		{"numbered meanwhile", then(in(created), resv("order_id", "o1")), fill, answer(3, created), nil},
		{"a lost number is removed", then(in(created), resv("order_id", "o1")), remove, answer(0, created), removed},
		{"made again meanwhile", then(in(created), resv("order_id", "o2")), remove, answer(3, created), nil},
		{"another reservation", then(in(created), resv("order_id", "o1", "reservation_id", "r9")), run, answer(4, created), nil},
	})
}
