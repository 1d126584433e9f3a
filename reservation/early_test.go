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
		"pending": {"", message(reservation.MessagePending)},
		"unknown": {"", message(reservation.MessageUnknown)},
		"deleted": {reservation.VerbResend, func(in *input) {
			in.Messages = reservation.MessageEvidence{State: reservation.MessageUnknown, Cause: reservation.CauseRetentionPassed}
		}},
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

func TestWhenEarlyRecoveryActs(t *testing.T) {
	const (
		sentMS = 1_000_000
		never  = -1
	)

	type evidence struct {
		orders   reservation.OrderState
		messages reservation.MessageEvidence
	}

	all := []evidence{
		{reservation.OrderRejected, reservation.MessageEvidence{}},
		{reservation.OrderNone, reservation.MessageEvidence{State: reservation.MessageAbsent}},
		{reservation.OrderNone, reservation.MessageEvidence{State: reservation.MessageUnknown, Cause: reservation.CauseRetentionPassed}},
		{reservation.OrderNone, reservation.MessageEvidence{State: reservation.MessageConsumed}},
		{reservation.OrderNone, reservation.MessageEvidence{State: reservation.MessagePending}},
	}

	for name, c := range map[string]struct {
		change  func(*reservation.Input)
		seconds [5]int64 // after the send, for each evidence
	}{
		"the defaults":          {func(*reservation.Input) {}, [5]int64{0, 2, 30, 30, never}},
		"a shorter settle":      {func(in *reservation.Input) { in.Policy.Settle = 5 * time.Second }, [5]int64{0, 5, 30, 30, never}},
		"a longer settle":       {func(in *reservation.Input) { in.Policy.Settle = time.Minute }, [5]int64{0, 60, 60, 60, never}},
		"first_look: 30s":       {func(in *reservation.Input) { in.Policy.FirstLookSet = true }, [5]int64{30, 30, 30, never, never}},
		"first_look: 1s":        {func(in *reservation.Input) { in.Policy.FirstLook = time.Second }, [5]int64{1, 10, 10, never, never}},
		"first_look: 0":         {func(in *reservation.Input) { in.Policy.FirstLook = 0 }, [5]int64{never, never, never, never, never}},
		"max_resends: 0":        {func(in *reservation.Input) { in.Policy.MaxResends = 0 }, [5]int64{0, never, never, never, never}},
		"lost_message: release": {func(in *reservation.Input) { in.Policy.LostMessage = reservation.LostMessageRelease }, [5]int64{0, never, never, never, never}},
		"it expires first":      {func(in *reservation.Input) { in.Member.Reservation.ExpiresAtMS = sentMS + 30_000 }, [5]int64{0, 2, never, never, never}},
		"resent before":         {func(in *reservation.Input) { in.Member.Reservation.LastSentAtMS = sentMS + 1 }, [5]int64{0, never, never, never, never}},
		"not marked as sent":    {func(in *reservation.Input) { in.Member.Reservation.Status = reservation.StatusReserved }, [5]int64{1, never, never, never, never}},
	} {
		for i, e := range all {
			in := reservation.Input{Orders: reservation.OrderEvidence{State: e.orders}, Messages: e.messages, NowMS: sentMS, Policy: reservation.DefaultPolicy()}
			in.Member.Reservation = reservation.Reservation{Status: reservation.StatusEnqueued, ReservedAtMS: sentMS, UpdatedAtMS: sentMS, ExpiresAtMS: 2 * sentMS}
			c.change(&in)

			a, atMS, ok := reservation.PlanEarly(in, in.Policy.HintDelay())
			if want := c.seconds[i]; ok != (want != never) || (ok && atMS != sentMS+1000*want) || a.Verb == reservation.VerbRelease {
				t.Errorf("%s, with %+v: %+v after %d ms, %t; want it after %d s", name, e, a, atMS-sentMS, ok, want)
			}
		}
	}
}
