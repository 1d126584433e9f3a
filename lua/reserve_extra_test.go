package lua_test

import (
	"maps"
	"strconv"
	"strings"
	"testing"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

func (w *world) reserveWith(extra fields) lua.ReserveReply {
	w.Helper()
	args := w.reserveArgs()
	args.Extra = reservation.NewOwnFields(extra)
	return w.reserve(args)
}

func numberedFields(count int) fields {
	extra := fields{}
	for i := range count {
		extra["f"+strconv.Itoa(i)] = strings.Repeat("v", 256)
	}
	return extra
}

func TestReserveStoresTheFirstExtraFields(t *testing.T) {
	onEach(t, func(w *world) {
		w.sale(2, 0)
		extra := with(numberedFields(5), "user", "", "a.b:c-D_"+strings.Repeat("9", 120), "北门\n\x00", "id", "7")
		same(w, "reply", w.reserveWith(extra), lua.ReserveReply{ReservationID: rid, Remaining: 1, Status: "QUEUED"})
		want := with(w.hash(reservation.StatusReserved), "reserved_at_ms", itoa(w.base), "updated_at_ms", itoa(w.base))
		maps.Copy(want, extra)
		same(w, "reservation", w.dump()["resv:r1"].(dumped).Content, any(want))
		w.allExpireAtRetention()
		w.unchanged(func() { same(w, "replay", w.reserveWith(fields{"id": "8", "other": "x"}).Replay, true) })
	})
}

func TestReserveRefusesBadExtraFields(t *testing.T) {
	bad := []fields{numberedFields(9), {"": "x"}, {"a b": "x"}, {"é": "x"}, {strings.Repeat("n", 129): "x"}, {"a": "x", "n": strings.Repeat("v", 257)}}
	for _, name := range reservation.Fields {
		bad = append(bad, fields{"a": "x", name: "1", "z": "x"})
	}
	onEach(t, func(w *world) {
		w.sale(2, 0)
		w.unchanged(func() {
			for _, extra := range bad {
				if got := w.reserveWith(extra); got != refusal(lua.ReserveBadArgument, "BAD_ARGUMENT", -1) {
					w.Errorf("%.200q: %+v", extra, got)
				}
			}
		})
	})
}
