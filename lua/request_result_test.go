package lua_test

import (
	"testing"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// Go and the scripts must read each request result alike. Go calls it malformed exactly if reserve.lua does not replay
// it. Go calls it accepted exactly if restore.lua takes it as proof that the unit is still deducted.
func TestKeptResultsAsParsed(t *testing.T) {
	values := []string{
		"0|r1|3|QUEUED|u1", "0|r1|-1|ENQUEUED|u1", "00|r1|03|QUEUED|u1", "10|r9|3|USER_ALREADY_RESERVED|u1", "11||-1|X|u1", "15||0|SOLD_OUT|u1",
		"0|r1|9007199254740991|QUEUED|u1", "0|r2|3|QUEUED|u1",
		"", "0", "0|r1|1|QUEUED", "0|r1|1|QUEUED|u1|x", "x|r1|1|QUEUED|u1", "|r1|1|QUEUED|u1", "-0|r1|1|QUEUED|u1", "9007199254740992|r1|1|X|u1",
		"0||1|QUEUED|u1", "0|r{1|1|QUEUED|u1", "10||1|X|u1", "15|r1|0|SOLD_OUT|u1", "1|r1|1|X|u1", "9||1|X|u1", "16||1|X|u1",
		"0|r1||QUEUED|u1", "0|r1|x|QUEUED|u1", "0|r1|-2|QUEUED|u1", "0|r1|+1|QUEUED|u1", "0|r1|1.5|QUEUED|u1", "0|r1|9007199254740992|QUEUED|u1",
		"0|r1|1||u1", "0|r1|1|queued|u1", "0|r1|1|QUEU-ED|u1",
	}
	onEach(t, func(w *world) {
		for _, value := range values {
			w := w.fresh()
			w.sale(10, 0)
			w.setHash(reservation.DefaultKeyspace.Request(w.scope, request), fields{request: value})
			parsed, err := reservation.ParseRequestResult(value)

			reply := w.reserve(w.reserveArgs())
			if corrupted := reply.Code == lua.ReserveInvariantViolation && reply.Status == "CORRUPTED_REQUEST_RESULT"; corrupted != (err != nil) {
				w.Errorf("%q: reserve.lua replies %+v, parsed: %v", value, reply, err)
			}
			if got := (lua.ReserveReply{Code: lua.ReserveCode(parsed.Code), ReservationID: parsed.ReservationID, Remaining: parsed.Remaining, Status: parsed.Status, Replay: true}); err == nil && reply != got {
				w.Errorf("%q: reserve.lua replies %+v, parsed %+v", value, reply, parsed)
			}

			batch := w.runner.Batch()
			restored := batch.Restore(w.scope, lua.RestoreArgs{
				ReservationID: rid, RequestID: request, UserID: user, MessageID: message, OrderID: "o1",
				ReservedAtMS: w.base, ExpiresAtMS: w.base, SchemaVersion: 1, Mode: lua.RestoreActive, NowMS: w.base,
			})
			w.must(batch.Run(w.ctx()))
			sibling, err := restored.Get()
			if err != nil {
				if parsed.Accepted() {
					w.Errorf("%q: restore.lua: %v, parsed %+v", value, err, parsed)
				}
				continue
			}
			if proved := sibling.Code == lua.RestoreHashOnly; proved != parsed.Accepts(rid) {
				w.Errorf("%q: restore.lua replies %+v, parsed %+v", value, sibling, parsed)
			}
		}
	})
}
