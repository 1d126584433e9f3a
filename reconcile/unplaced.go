package reconcile

import (
	"fmt"
	"slices"

	"github.com/seckill/reconciler/reservation"
)

// TaskOrderWithoutVersion asks a person for the version of orders. Neither they nor their claims name it, and
// Redis has lost their reservations.
const TaskOrderWithoutVersion = reservation.TaskOrderWithoutVersion

// addUnplaced reports the orders of an unknown version that the count or the walk has found.
func (r *run) addUnplaced(s *scopeReading) {
	u := s.Unplaced
	if s.UnplacedInWalk.Orders > u.Orders {
		u = s.UnplacedInWalk
	}
	if u.Orders == 0 {
		return
	}
	name := jsonScope(s.Scope)
	r.report.Incomplete = append(r.report.Incomplete, Incomplete{
		Source: SourcePostgres, Scope: &name, ofUnplaced: true,
		Reason: fmt.Sprintf("%d orders name no activity_version, such as that of reservation %s, and Redis does not show of which version they are. "+
			"If they are of this one, their units may be sold twice: name their version by seckill.place_claims (task %s)", u.Orders, u.Example, TaskOrderWithoutVersion),
	})
	if u.InTask > 0 {
		r.report.unplaced = append(r.report.unplaced, reservation.TaskReport{
			Kind: TaskOrderWithoutVersion, Scope: s.Scope.Tag(), Cause: "reservation_lost", Count: u.InTask, Sample: slices.Clone(u.Sample),
		})
	}
}
