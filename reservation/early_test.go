package reservation_test

import (
	"testing"
	"time"

	"github.com/seckill/reconciler/reservation"
)

func TestDecideEarly(t *testing.T) {
	type input = reservation.Input
	const sentMS, expiresMS = 1_000_000, 1_900_000
	orders := func(state reservation.OrderState) func(*input) { return func(in *input) { in.Orders.State = state } }
	message := func(state reservation.MessageState) func(*input) {
		return func(in *input) { in.Messages.State = state }
	}
	none, err := reservation.ParseBody("none")
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		want   reservation.Verb // empty: it is left as it is
		change func(*input)
	}{
		"lost":           {reservation.VerbResend, func(*input) {}},
		"ordered":        {reservation.VerbAdvance, orders(reservation.OrderExists)},
		"rejected":       {reservation.VerbCompensate, orders(reservation.OrderRejected)},
		"orders unknown": {"", orders(reservation.OrderUnknown)},
		"contradictory":  {"", orders(reservation.OrderContradictory)},
		"consumed":       {"", message(reservation.MessageConsumed)},
		"dead": {"", func(in *input) {
			in.Messages.State, in.Policy.DeadLetter = reservation.MessageDead, reservation.DeadLetterRelease
		}},
		"pending":               {"", message(reservation.MessagePending)},
		"unknown":               {"", message(reservation.MessageUnknown)},
		"deleted":               {reservation.VerbResend, func(in *input) { in.Messages = reservation.UnknownMessages(reservation.CauseRetentionPassed) }},
		"not searched":          {"", message("")},
		"too young":             {"", func(in *input) { in.NowMS-- }},
		"expired":               {"", func(in *input) { in.NowMS = expiresMS }},
		"switched off":          {"", func(in *input) { in.Policy.FirstLook = 0 }},
		"not settled":           {"", func(in *input) { in.Policy.Settle = time.Minute }},
		"lost_message: release": {"", func(in *input) { in.Policy.LostMessage = reservation.LostMessageRelease }},
		"max_resends: 0":        {"", func(in *input) { in.Policy.MaxResends = 0 }},
		"body: none":            {"", func(in *input) { in.Policy.Body = none }},
		"unsent":                {"", func(in *input) { in.Member.Reservation.Status = reservation.StatusSendUnknown }},
		"sent by the scanner":   {reservation.VerbResend, func(in *input) { in.Member.Reservation.SendCount, in.Member.Reservation.LastSentAtMS = 1, sentMS-5 }},
		"sent early before":     {"", func(in *input) { in.Member.Reservation.SendCount, in.Member.Reservation.LastSentAtMS = 1, sentMS+5 }},
		"no broker took that": {reservation.VerbResend, func(in *input) {
			in.Member.Reservation.SendCount, in.Member.Reservation.LastSentAtMS, in.EarlySendBlocked = 1, sentMS+5, true
		}},
		"the fencer has a task": {"", func(in *input) {
			in.Orders.State, in.Orders.Cause = reservation.OrderExists, reservation.CauseOrderWithoutClaim
		}},
	} {
		in := input{
			Member: reservation.Member{ExpiryScoreMS: expiresMS, Reservation: reservation.Reservation{
				Status: reservation.StatusEnqueued, ReservedAtMS: sentMS - 10, UpdatedAtMS: sentMS, ExpiresAtMS: expiresMS,
			}},
			Orders: reservation.OrderEvidence{State: reservation.OrderNone}, Messages: reservation.MessageEvidence{State: reservation.MessageAbsent},
			NowMS: sentMS + 30_000, Policy: reservation.DefaultPolicy(),
		}
		c.change(&in)
		if a, ok := reservation.DecideEarly(in); ok != (c.want != "") || ok && (a.Verb != c.want || a.DeferMS != expiresMS) {
			t.Errorf("%s: %+v, %t; want %q", name, a, ok, c.want)
		}
	}
}
