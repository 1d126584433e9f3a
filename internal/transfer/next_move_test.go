package transfer_test

import (
	"testing"

	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reservation"
)

// A roll and a reconciliation pass over a starved pair, so the worker must have nothing left to try for it.
func TestStarvedPairsAreThoseThatWaitForAFreeUnit(t *testing.T) {
	t.Parallel()
	side := func(moved, available int64) transfer.Reading {
		return transfer.Reading{State: reservation.ScopeActive, Available: available, Markers: map[string]transfer.Marker{"t": {Amount: moved}}}
	}
	for n := range int64(81) {
		out, in, donorHas, receiverHas := n%3, n/3%3, n/9%3, n/27
		p := transfer.Pair{
			Transfer: transfer.Transfer{ID: "t", Donor: 0, Receiver: 1, Amount: 2, State: transfer.Out},
			Donor:    side(out, donorHas), Receiver: side(in, receiverHas),
		}
		if step := p.Step(); p.Starved() != (step.Verb == transfer.Wait) {
			t.Errorf("%d out, %d in, %d and %d available: starved is %t, but the next step is %s", out, in, donorHas, receiverHas, p.Starved(), step.Verb)
		}
	}
}
