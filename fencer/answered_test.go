package fencer

import (
	"testing"

	"github.com/seckill/reconciler/reservation"
)

func TestAnAnsweredReservationIsSkippedOnlyWhileTheEarlyCheckMeasures(t *testing.T) {
	ann, measures := reservation.Ref{Scope: scopeA, ID: "ann"}, true
	r := &round{FirstLook: &FirstLook{}, measures: func() bool { return measures }}
	r.answered.add(ann)
	r.answered.endWalk(true)
	r.answered.endWalk(false) // it did not get as far
	if !r.Skips(ann) || r.Skips(reservation.Ref{Scope: scopeB, ID: "ann"}) {
		t.Error("want only the answered one skipped")
	}
	if measures = false; r.Skips(ann) {
		t.Error("it is skipped although the look may act")
	}
	r.answered.endWalk(true)
	r.answered.endWalk(true)
	if r.answered.meet(ann) {
		t.Error("it is remembered after it has left the index")
	}
}
