package status

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// Neither the count of the buyers nor the order of their waits may look like a new incident.
func TestHaltedBuyersWaitWithoutASecondNotification(t *testing.T) {
	sales := []reservation.VersionID{{ActivityID: "a", SKUID: "1"}, {ActivityID: "a", SKUID: "2"}, {ActivityID: "b", SKUID: "1"}}
	f := healthy()
	for i, id := range sales {
		f.addTask(reservation.TaskReleaseStorm, pgstore.CauseMaxRelease, 20)
		f.tasks[i].Scope = id.Scope(0).Tag()
	}
	uncounted := f.summary()
	for longest := range sales {
		f.seen.Waits = &worker.Waits{}
		for i := range sales {
			f.seen.Waits.Waits = append(f.seen.Waits.Waits, worker.Wait{
				Cause: worker.WaitHalted, Why: pgstore.CauseMaxRelease, Buyers: 20, Longest: 8 * time.Minute, Sale: sales[(longest+i)%len(sales)],
			})
		}
		h := f.summary()
		if !strings.Contains(h.Summary().EN, "60 buyers have waited up to 8 minutes") || h.Conditions[1].Count != 60 {
			t.Errorf("%s %+v", h.Summary(), h.Conditions)
		}
		if h.Level != Bad || uncounted.Level != Bad || !reflect.DeepEqual(withoutImpact(h.Troubles()), uncounted.Troubles()) {
			t.Errorf("%s %+v became %s %+v", uncounted.Level, uncounted.Troubles(), h.Level, h.Troubles())
		}
	}
	f.tasks = nil
	if h := f.summary(); h.Level != Good {
		t.Errorf("after the halts are lifted: %s", h.Summary())
	}
}

func TestABacklogBehindAHaltNotifiesOnlyIfItStandsStill(t *testing.T) {
	for want, group := range map[int]worker.Group{1: {Online: 1, Lag: 80, PerSecond: 2}, 2: {Lag: 80}} {
		f := healthy()
		f.addTask(reservation.TaskReleaseStorm, pgstore.CauseMaxRelease, 80)
		f.addWait(worker.WaitQueued, "", time.Hour, group)
		if got := f.summary().Troubles(); len(got) != want {
			t.Errorf("%+v: %+v, want %d", group, got, want)
		}
	}
}

func TestTheNextStepNeverPausesAClosedBucket(t *testing.T) {
	for task, want := range map[string]string{
		"count_drift/held_units_for_sale": "--action accept",
		"count_drift/beside_deficit":      "--action accept",
		"invariant_broken":                "--action accept",
		"allocation_mismatch":             "--action accept",
		"oversold":                        "find more stock",
	} {
		f := healthy()
		f.Scopes[0].State = reservation.ScopeClosed
		f.Snapshots[0].State = lua.StateClosed

		kind, cause, _ := strings.Cut(task, "/")
		f.addTask(kind, cause, 1)

		if next := f.summary().Next.Detail.EN; !strings.Contains(next, want) {
			t.Errorf("%s: %s", task, next)
		}
	}
}

// The failover has lost a roll, so the job refence cannot succeed.
func TestALostVersionIsImportedBeforeAnybodyWaitsForItsHalt(t *testing.T) {
	for _, cause := range []string{reservation.CauseOnSale, reservation.CauseRegistrationLost} {
		f := healthy()
		f.addTask(reservation.TaskPostgresChanged, "timeline_changed", 1)
		f.tasks[0].Scope = ""

		f.addTask(reservation.TaskUnregisteredScope, cause, 1)
		f.tasks[1].Scope = reservation.Scope{ActivityID: "a", SKUID: "s", Version: 2}.Tag()

		if next := f.summary().Next.Detail.EN; !strings.Contains(next, "sale import") {
			t.Errorf("%s: %s", cause, next)
		}
	}
}

// withoutImpact drops the figures that only the timeline uses.
func withoutImpact(troubles []Trouble) []Trouble {
	for _, trouble := range troubles {
		for i := range trouble.Incidents {
			trouble.Incidents[i].Impact = Impact{}
		}
	}

	return troubles
}
