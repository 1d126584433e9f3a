package inspect

import (
	"slices"
	"testing"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

func TestWhichProblemsAreTroubles(t *testing.T) {
	const one, other = "a:1:s:2:v:3:b:0", "a:1:s:2:v:3:b:1"
	f := &facts{lease: pgstore.LeaseHolder{Held: true}, tasks: []pgstore.Task{
		{ID: 1, Kind: "dead_letter", Scope: one},
		{ID: 2, Kind: "dead_letter", Scope: other},
		{ID: 3, Kind: reservation.TaskReleaseStorm, Scope: one},
		{ID: 4, Kind: reservation.TaskReleaseStorm, Scope: other},
		{ID: 5, Kind: reservation.TaskUnregisteredScope, Scope: one, Cause: reservation.CauseDiscovered},
	}}
	var keys []string
	for _, trouble := range f.headline().Troubles() {
		if keys = append(keys, trouble.Key); trouble.Halt == (trouble.Key == "dead_letter") {
			t.Errorf("%+v", trouble)
		}
	}
	if slices.Sort(keys); !slices.Equal(keys, []string{"dead_letter", "release_storm " + one, "release_storm " + other}) {
		t.Errorf("troubles: %q", keys)
	}
}

func TestAFindingThatHarmsNobodyCallsNobody(t *testing.T) {
	f := &facts{lease: pgstore.LeaseHolder{Held: true}, findings: map[string]int{"status_behind": 5, "lost_reservation": 1}}
	h := f.headline()
	if troubles := h.Troubles(); len(h.Todo) != 2 || len(troubles) != 1 || troubles[0].Key != "lost_reservation" {
		t.Errorf("of %d problems, these call: %+v", len(h.Todo), troubles)
	}
}
