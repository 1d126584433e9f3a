package lua_test

import (
	"strconv"
	"testing"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

func TestAnIncompleteScopeGetsItsEndLast(t *testing.T) {
	complete := func(w *world) any {
		return reply(w, func(b *lua.Batch) *lua.Result[bool] { return b.Complete(w.scope) })
	}
	incomplete := func(w *world) {
		args := w.provisionArgs()
		args.Incomplete = true
		reply(w, func(b *lua.Batch) *lua.Result[lua.ProvisionReply] { return b.Provision(w.scope, args) })
	}
	moved := func(w *world) {
		reply(w, func(b *lua.Batch) *lua.Result[lua.SetTimesReply] {
			return b.SetTimes(w.scope, lua.SetTimesArgs{StartsAtMS: 5, EndsAtMS: w.until})
		})
	}
	endedByTheShop := func(w *world) {
		w.must(w.client.HSet(w.ctx(), reservation.DefaultKeyspace.Meta(w.scope), "ends_at_ms", w.until-5).Err())
	}
	endsBeforeRetention := func(ms int64) func(*world, dump) {
		return func(w *world, d dump) {
			d.set(w, "meta", "ends_at_ms", strconv.FormatInt(w.until-ms, 10), "pending_ends_at_ms", "")
		}
	}
	runCases(t, []scriptCase{
		{"completed", incomplete, complete, true, endsBeforeRetention(60_000)},
		{"rescheduled meanwhile", then(incomplete, moved), complete, true, endsBeforeRetention(0)},
		{"the shop has written an end", then(incomplete, endedByTheShop), complete, true, endsBeforeRetention(5)},
		{"completed before", then(incomplete, func(w *world) { complete(w) }), complete, false, nil},
		{"never incomplete", func(w *world) { w.sale(9, 1) }, complete, false, nil},
		{"meta gone", nothing, complete, false, nil},
	})
}
