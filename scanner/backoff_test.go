package scanner_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/scanner"
)

// slowWorld is a fake whose sends are slow. It records when the member is due next.
type slowWorld struct {
	outcome reservation.SendOutcome
	dueMS   int64
}

func (w *slowWorld) Send(context.Context, []reservation.Reservation) []reservation.SendResult {
	time.Sleep(time.Minute)
	return []reservation.SendResult{{Outcome: w.outcome}}
}

func (w *slowWorld) Apply(_ context.Context, chains [][]reservation.Effect) [][]reservation.Applied {
	applied := make([][]reservation.Applied, len(chains))
	for i, chain := range chains {
		for _, e := range chain {
			w.dueMS = max(w.dueMS, e.AtMS)
			applied[i] = append(applied[i], reservation.Applied{Effect: e, Result: reservation.Changed})
		}
	}
	return applied
}

func TestAMessageThatNoBrokerTookIsTriedAgainSoon(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &slowWorld{outcome: reservation.SendUnavailable}
		d := &scanner.Dispatcher{Effects: w, Sender: w, Actor: &pass.Actor{Effects: w}}
		tried := reservation.Member{ID: "r", Reservation: reservation.Reservation{RetryCount: 20}}
		d.Send(t.Context(), []pass.Case{{Input: reservation.Input{Member: tried, Policy: reservation.DefaultPolicy()}}}, pass.NewTally())
		if pause := w.dueMS - 60_000; pause < 15_000 || pause > 30_000 {
			t.Errorf("it is due %d ms after the send ended", pause)
		}
	})
}

func TestBackoffCountsFromTheEndOfTheSend(t *testing.T) {
	t.Parallel()
	for _, outcome := range []reservation.SendOutcome{reservation.SendUnknown, reservation.SendUnavailable, reservation.SendRefused} {
		for _, resend := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				const redisMS = 1_000_000 // far from this host's clock
				w, policy, tally := &slowWorld{outcome: outcome}, reservation.DefaultPolicy(), pass.NewTally()
				d := &scanner.Dispatcher{Effects: w, Sender: w, Actor: &pass.Actor{Effects: w}}
				cases := []pass.Case{{Input: reservation.Input{Member: reservation.Member{ID: "r"}, NowMS: redisMS, Policy: policy}}}
				time.Sleep(5 * time.Second) // reading the evidence
				if resend {
					d.Resend(t.Context(), cases, tally)
				} else {
					d.Send(t.Context(), cases, tally)
				}
				if pause, want := w.dueMS-(redisMS+65_000), policy.Backoff("r", 0).Milliseconds(); pause != want {
					t.Errorf("%s, resend %t: due %d ms after the send ended, want %d", outcome, resend, pause, want)
				}
			})
		}
	}
}
