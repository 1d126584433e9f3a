package earlyrecovery

import (
	"context"
	"testing"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

type oneGroup worker.Group

func (g *oneGroup) Groups(context.Context) []worker.Group { return []worker.Group{worker.Group(*g)} }
func (*oneGroup) GroupOf(string) int                      { return 0 }

func TestWhenAPassedMessageIsResentBehindAProxy(t *testing.T) {
	const sentMS = 1_000_000

	type facts struct {
		in        reservation.Input
		group     oneGroup
		witness   reservation.Scope
		witnessMS int64
	}

	for name, tt := range map[string]struct {
		change func(*facts)
		want   bool
	}{
		"a later buyer has an answer": {func(*facts) {}, true},
		"in another bucket":           {func(f *facts) { f.witness.Bucket = 1 }, true},
		"of another SKU":              {func(f *facts) { f.witness.SKUID = "other" }, false},
		"only an earlier buyer":       {func(f *facts) { f.witnessMS = sentMS - 1 }, false},
		"too soon":                    {func(f *facts) { f.in.NowMS-- }, false},
		"the group pops":              {func(f *facts) { f.group.PullsThroughProxy = false }, false},
		"still in the backlog":        {func(f *facts) { f.group.Lag = 1 }, false},
		"resent once": {func(f *facts) {
			f.in.Member.Reservation.Early.Passed = 1
			f.in.NowMS += 300_000
		}, false},
	} {
		scope := reservation.Scope{ActivityID: "a", SKUID: "sku", Version: 1}
		f := facts{witness: scope, witnessMS: sentMS + 1, group: oneGroup{
			Opaque: true, PullsThroughProxy: true, Awaits: func(string) (bool, bool) { return true, true },
		}}
		f.in = reservation.Input{
			NowMS: sentMS + 30_000, Policy: reservation.DefaultPolicy(), Orders: reservation.OrderEvidence{State: reservation.OrderNone},
			Member: reservation.Member{Scope: scope, ID: "ann", Reservation: reservation.Reservation{
				Status: reservation.StatusEnqueued, ReservedAtMS: sentMS, UpdatedAtMS: sentMS, ExpiresAtMS: sentMS + 900_000,
			}},
		}
		tt.change(&f)

		r := &round{measures: func() bool { return false }, Walk: &Walk{
			Consumers: &f.group,
			NewestAnswered: func(context.Context) (map[reservation.Scope]int64, error) {
				return map[reservation.Scope]int64{f.witness: f.witnessMS}, nil
			},
		}}

		b, _ := r.explain(t.Context(), &f.in)
		cases := actor{delay: reservation.Policy.WalkDelay}.decide(r.passed(t.Context(), f.in, b))

		if resent := len(cases) == 1 && cases[0].EarlyKind() == reservation.EarlyPassed && !cases[0].Repeats(); resent != tt.want {
			t.Errorf("%s: %+v", name, cases)
		}
	}
}
