package earlyrecovery

import (
	"testing"

	"github.com/seckill/reconciler/reservation"
)

func TestAnAnsweredReservationIsSkippedOnlyWhileTheWalkMeasures(t *testing.T) {
	ann := reservation.Ref{Scope: reservation.Scope{Bucket: 1}, ID: "ann"}
	measures := true
	r := &round{Walk: &Walk{}, measures: func() bool { return measures }}
	r.answered.add(ann)
	r.answered.endWalk(true)
	r.answered.endWalk(false) // it did not get as far
	if !r.Skips(ann) || r.Skips(reservation.Ref{Scope: reservation.Scope{Bucket: 2}, ID: "ann"}) {
		t.Error("want only the answered one skipped")
	}

	measures = false
	if r.Skips(ann) {
		t.Error("it is skipped although the walk may act")
	}

	r.answered.endWalk(true)
	r.answered.endWalk(true)
	if r.answered.meet(ann) {
		t.Error("it is remembered after it has left the index")
	}
}
