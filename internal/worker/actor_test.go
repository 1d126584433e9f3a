package worker

import (
	"context"
	"slices"
	"testing"

	"github.com/seckill/reconciler/reservation"
)

type scriptsRun []reservation.Op

func (s *scriptsRun) Apply(_ context.Context, chains [][]reservation.Effect) [][]reservation.Applied {
	for _, e := range slices.Concat(chains...) {
		*s = append(*s, e.Op)
	}
	return make([][]reservation.Applied, len(chains))
}

func TestCarryRefusesReleases(t *testing.T) {
	t.Parallel()
	var run scriptsRun
	actor, tally := &Actor{Effects: &run}, NewTally()
	actor.Carry(t.Context(), []Case{
		{Action: reservation.Action{Verb: reservation.VerbRelease}},
		{Action: reservation.Action{Verb: reservation.VerbUnindex}},
		{Action: reservation.Action{Verb: reservation.VerbCompensate}},
	}, tally)
	if !slices.Equal(run, scriptsRun{reservation.OpUnindex}) || tally.Err() == nil {
		t.Errorf("ran %v with the error %v, want unindex alone and an error", run, tally.Err())
	}
}
