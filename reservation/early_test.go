package reservation_test

import (
	"maps"
	"testing"
	"time"

	"github.com/seckill/reconciler/reservation"
)

func TestDecideEarly(t *testing.T) {
	type input = reservation.Input
	const (
		sentMS    = 1_000_000
		expiresMS = 1_900_000
	)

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
		"consumed":       {reservation.VerbResend, message(reservation.MessageConsumed)},
		"dead": {"", func(in *input) {
			in.Messages.State = reservation.MessageDead
			in.Policy.DeadLetter = reservation.DeadLetterRelease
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
		"sent by the scanner": {reservation.VerbResend, func(in *input) {
			in.Member.Reservation.SendCount = 1
			in.Member.Reservation.LastSentAtMS = sentMS - 5
		}},
		"sent early three times":  {"", func(in *input) { in.Member.Reservation.Early.Absent = 3 }},
		"sent early a moment ago": {"", func(in *input) { in.Member.Reservation.Early.Absent = 1 }},
		"no broker took that": {reservation.VerbResend, func(in *input) {
			in.Member.Reservation.Early = reservation.EarlyResends{Absent: 3, Since: reservation.EarlyAbsent}
			in.Member.Reservation.LastSentAtMS = sentMS + 20_000
			in.EarlySendBlocked = true
		}},
		"the fencer has a task": {"", func(in *input) {
			in.Orders.State = reservation.OrderExists
			in.Orders.Cause = reservation.CauseOrderWithoutClaim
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

		a, atMS, ok := reservation.PlanEarly(in, in.Policy.WalkDelay())
		if due := ok && atMS <= in.NowMS; due != (c.want != "") || (due && (a.Verb != c.want || a.DeferMS != expiresMS)) {
			t.Errorf("%s: %+v, %t; want %q", name, a, due, c.want)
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

	resentEarly := func(absent, consumed int64) func(*reservation.Input) {
		return func(in *reservation.Input) {
			in.Member.Reservation.Early = reservation.EarlyResends{Absent: absent, Consumed: consumed}
		}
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
		seconds [5]int64 // whole ones after the send, for each evidence
	}{
		"the defaults":          {func(*reservation.Input) {}, [5]int64{0, 2, 30, 30, never}},
		"a shorter settle":      {func(in *reservation.Input) { in.Policy.Settle = 5 * time.Second }, [5]int64{0, 1, 30, 30, never}},
		"a longer settle":       {func(in *reservation.Input) { in.Policy.Settle = time.Minute }, [5]int64{0, 12, 60, 60, never}},
		"first_look: 30s":       {func(in *reservation.Input) { in.Policy.FirstLook = 30 * time.Second }, [5]int64{30, 30, 30, 30, never}},
		"first_look: 1s":        {func(in *reservation.Input) { in.Policy.FirstLook = time.Second }, [5]int64{1, 2, 30, 30, never}},
		"first_look: 1m":        {func(in *reservation.Input) { in.Policy.FirstLook = time.Minute }, [5]int64{60, 60, 60, 60, never}},
		"first_look: 0":         {func(in *reservation.Input) { in.Policy.FirstLook = 0 }, [5]int64{never, never, never, never, never}},
		"max_resends: 0":        {func(in *reservation.Input) { in.Policy.MaxResends = 0 }, [5]int64{0, never, never, never, never}},
		"lost_message: release": {func(in *reservation.Input) { in.Policy.LostMessage = reservation.LostMessageRelease }, [5]int64{0, never, never, never, never}},
		"it expires first":      {func(in *reservation.Input) { in.Member.Reservation.ExpiresAtMS = sentMS + 30_000 }, [5]int64{0, 2, never, never, never}},
		"resent once":           {resentEarly(1, 1), [5]int64{0, 4, 60, 60, never}},
		"resent twice":          {resentEarly(2, 2), [5]int64{0, 8, 120, 120, never}},
		"absent three times":    {resentEarly(3, 0), [5]int64{0, never, never, 30, never}},
		"consumed three times":  {resentEarly(0, 3), [5]int64{0, 2, 30, never, never}},
		"not marked as sent":    {func(in *reservation.Input) { in.Member.Reservation.Status = reservation.StatusReserved }, [5]int64{1, never, never, never, never}},
	} {
		for i, e := range all {
			in := reservation.Input{Orders: reservation.OrderEvidence{State: e.orders}, Messages: e.messages, NowMS: sentMS, Policy: reservation.DefaultPolicy()}
			in.Member.Reservation = reservation.Reservation{Status: reservation.StatusEnqueued, ReservedAtMS: sentMS, UpdatedAtMS: sentMS, ExpiresAtMS: 2 * sentMS}
			c.change(&in)

			a, atMS, ok := reservation.PlanEarly(in, in.Policy.HintDelay())
			if want := c.seconds[i]; ok != (want != never) || (ok && (atMS-sentMS)/1000 != want) || a.Verb == reservation.VerbRelease {
				t.Errorf("%s, with %+v: %+v after %d ms, %t; want it after %d s", name, e, a, atMS-sentMS, ok, want)
			}
		}
	}
}

// An hour stands for "not before the expiry".
func TestALongerWaitNeverActsEarlier(t *testing.T) {
	const sentMS = 1_000_000

	waits := []time.Duration{time.Nanosecond, time.Millisecond, 2 * time.Millisecond}
	for _, seconds := range []int{1, 2, 9, 10, 11, 29, 30, 31, 149, 150, 151, 3600} {
		waits = append(waits, time.Duration(seconds)*time.Second)
	}

	// actsAfter is the time from the last send until the feed acts.
	actsAfter := func(in reservation.Input, feed func(reservation.Policy) reservation.EarlyDelay, firstLook, settle time.Duration) time.Duration {
		in.Policy.FirstLook = firstLook
		in.Policy.Settle = settle

		if _, atMS, ok := reservation.PlanEarly(in, feed(in.Policy)); ok {
			return time.Duration(atMS-sentMS) * time.Millisecond
		}

		return time.Hour
	}

	for name, in := range earlyInputs(sentMS) {
		onlyWalk := in.Messages.State == reservation.MessageConsumed || in.Messages.Deleted()

		for i, firstLook := range waits {
			for j, settle := range waits {
				hints := actsAfter(in, reservation.Policy.HintDelay, firstLook, settle)
				walk := actsAfter(in, reservation.Policy.WalkDelay, firstLook, settle)

				if hints < firstLook.Truncate(time.Millisecond) || walk < max(hints, 30*time.Second) || (onlyWalk && hints != walk) {
					t.Errorf("%s, first_look %s, settle %s: the hints act after %s, and the walk after %s", name, firstLook, settle, hints, walk)
				}

				for _, longer := range [][2]time.Duration{{waits[min(i+1, len(waits)-1)], settle}, {firstLook, waits[min(j+1, len(waits)-1)]}} {
					if actsAfter(in, reservation.Policy.HintDelay, longer[0], longer[1]) < hints ||
						actsAfter(in, reservation.Policy.WalkDelay, longer[0], longer[1]) < walk {
						t.Errorf("%s: first_look and settle of %s act earlier than %s and %s", name, longer, firstLook, settle)
					}
				}
			}
		}
	}
}

// earlyInputs has each evidence on which early recovery acts, for a reservation in each status whose last send was at sentMS.
func earlyInputs(sentMS int64) map[string]reservation.Input {
	none := reservation.OrderEvidence{State: reservation.OrderNone}
	inputs := map[string]reservation.Input{}

	for evidence, in := range map[string]reservation.Input{
		"ordered":  {Orders: reservation.OrderEvidence{State: reservation.OrderExists}},
		"rejected": {Orders: reservation.OrderEvidence{State: reservation.OrderRejected}},
		"absent":   {Orders: none, Messages: reservation.MessageEvidence{State: reservation.MessageAbsent}},
		"consumed": {Orders: none, Messages: reservation.MessageEvidence{State: reservation.MessageConsumed}},
		"deleted":  {Orders: none, Messages: reservation.MessageEvidence{State: reservation.MessageUnknown, Cause: reservation.CauseRetentionPassed}},
	} {
		for status, r := range map[string]reservation.Reservation{
			"enqueued":            {Status: reservation.StatusEnqueued, UpdatedAtMS: sentMS},
			"reserved":            {Status: reservation.StatusReserved, ReservedAtMS: sentMS, UpdatedAtMS: sentMS},
			"of unknown outcome":  {Status: reservation.StatusSendUnknown, UpdatedAtMS: sentMS},
			"sent by the scanner": {Status: reservation.StatusSendUnknown, LastSentAtMS: sentMS},
		} {
			r.ExpiresAtMS = sentMS + time.Hour.Milliseconds()
			in.Member.Reservation = r
			in.NowMS = sentMS
			in.Policy = reservation.DefaultPolicy()
			inputs[evidence+", "+status] = in
		}
	}

	return inputs
}

func TestNoEarlyResendGivesTheConsumerMoreTime(t *testing.T) {
	for name, c := range map[string]struct {
		notes     map[string]string
		awaitedMS int64
		repeated  bool
	}{
		"another send came last": {map[string]string{"reconciler/early_consumed": "2"}, 9000, false},
		"absent":                 {map[string]string{"reconciler/early_since": "absent", "reconciler/sent_before_ms": "0"}, 1000, false},
		"consumed":               {map[string]string{"reconciler/early_since": "consumed", "reconciler/sent_before_ms": "0"}, 1000, true},
		"after an operator's":    {map[string]string{"reconciler/early_since": "consumed", "reconciler/sent_before_ms": "5000"}, 5000, true},
		"by 0.11.0":              {map[string]string{"reconciler/repeated_at_ms": "9000"}, 1000, true},
		"by 0.11.0, and again":   {map[string]string{"reconciler/repeated_at_ms": "5000"}, 9000, false},
	} {
		fields := map[string]string{"status": "ENQUEUED", "updated_at_ms": "1000", "last_sent_at_ms": "9000"}
		maps.Copy(fields, c.notes)

		r, _ := reservation.Parse(reservation.Scope{}, "r", fields)
		if r.AwaitedSinceMS() != c.awaitedMS || r.Repeated() != c.repeated || r.Own != "" {
			t.Errorf("%s: %+v is awaited since %d", name, r, r.AwaitedSinceMS())
		}
	}
}
