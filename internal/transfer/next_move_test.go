package transfer_test

import (
	"testing"

	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reservation"
)

// A roll and a reconciliation pass over a starved pair, so the worker must have nothing left to try for it.
func TestStarvedPairsAreThoseThatWaitForAFreeUnit(t *testing.T) {
	t.Parallel()
	var buckets []transfer.Reading
	for _, state := range []string{reservation.ScopeActive, reservation.ScopeClosed, transfer.StateGivenUp} {
		for moved := range int64(3) {
			for available := range int64(3) {
				buckets = append(buckets, transfer.Reading{State: state, Available: available, Markers: map[string]transfer.Marker{"t": {Amount: moved}}})
			}
		}
	}
	for _, donor := range buckets {
		for _, receiver := range buckets {
			p := transfer.Pair{Transfer: transfer.Transfer{ID: "t", Receiver: 1, Amount: 2, State: transfer.Out}, Donor: donor, Receiver: receiver}
			if step := p.Step(); p.Starved() != (step.Verb == transfer.Wait) {
				t.Errorf("from %+v to %+v: starved is %t, but the next step is %s", donor, receiver, p.Starved(), step.Verb)
			}
		}
	}
}
