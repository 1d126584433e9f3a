package lua_test

import (
	"errors"
	"testing"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

func TestHandOver(t *testing.T) {
	onEach(t, func(w *world) {
		var released *lua.Result[lua.CompensateReply]
		var taken *lua.Result[lua.TransferReply[lua.TransferOutCode]]
		handOver := func(b *lua.Batch) *lua.Result[bool] {
			return b.HandOver(func() {
				released = b.Compensate(w.scope, lua.CompensateArgs{ReservationID: rid, UserID: user})
				taken = b.TransferOut(w.scope, lua.TransferOutArgs{TransferID: "t1", Target: 10, Mode: lua.OutPartial})
			})
		}
		in(reservation.StatusReleasePending)(w) // 9 are available
		same(w, "freed", reply(w, handOver), true)
		release, err := released.Get()
		w.must(err)
		leg, err := taken.Get()
		w.must(err)
		same(w, "the release", release.Code, lua.CompensateReleased)
		same(w, "out, available", [2]int64{leg.InForce, leg.Available}, [2]int64{10, 0})
		same(w, "soldout", w.text(soldOutKey(w)), "1")

		w.unchanged(func() { same(w, "freed without need", reply(w, handOver), false) })
		_, err = released.Get()
		same(w, "the release was not run", errors.Is(err, lua.ErrNotRun), true)

		w.unchanged(func() {
			_, err := one(w, func(b *lua.Batch) *lua.Result[bool] {
				return b.HandOver(func() { released = b.Compensate(w.scope, lua.CompensateArgs{ReservationID: rid, UserID: user}) })
			})
			_, ownErr := released.Get()
			same(w, "refused without a taker", errors.Is(err, lua.ErrWrongData) && errors.Is(ownErr, lua.ErrWrongData), true)
		})
	})
}
