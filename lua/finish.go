package lua

import (
	"strings"
	"time"

	"github.com/seckill/reconciler/reservation"
)

var finish = load("finish")

// MaxFinish is the largest group that finish.lua takes. It bounds a buyer's wait behind one call.
const MaxFinish = 16

// FinishArgs are the arguments of finish.lua.
type FinishArgs struct {
	Path    []reservation.Status // the steps, the last being ORDER_CREATED or RELEASED
	Members []FinishMember       // 1 to [MaxFinish]
	NowMS   int64
}

// FinishMember is one reservation of a group.
type FinishMember struct {
	ReservationID string
	OrderID       string // for ORDER_CREATED
	UserID        string // for RELEASED
	Reason        string // for RELEASED
}

// Finish does the work of [Batch.Transition] and [Batch.Compensate] for a group in one call. For a release the
// caller holds a claim FENCED or REJECTED for each member.
//
// The reply says which members were finished. The others were not touched, and after an error of [ClassData] none
// was: take their steps one by one.
func (b *Batch) Finish(scope reservation.Scope, a FinishArgs) *Result[[]bool] {
	path, releasing := make([]string, len(a.Path)), false
	for i, status := range a.Path {
		path[i], releasing = string(status), status == reservation.StatusReleased
	}
	keys := []string{b.keys.Index(scope, reservation.SendPending), b.keys.Index(scope, reservation.ReservationExpiry)}
	if releasing {
		keys = append(keys, b.keys.Stock(scope), b.keys.SoldOut(scope))
	}
	argv := []any{strings.Join(path, " "), decimal(a.NowMS)}
	for _, m := range a.Members {
		keys = append(keys, b.keys.Reservation(scope, m.ReservationID))
		if releasing {
			keys, argv = append(keys, b.keys.User(scope, m.UserID)), append(argv, m.ReservationID, m.Reason)
		} else {
			argv = append(argv, m.ReservationID, m.OrderID)
		}
	}
	result := enqueue(b, finish, scope, keys, argv, len(a.Members), func(v *values) []bool {
		finished := make([]bool, len(a.Members))
		for i := range finished {
			finished[i] = v.flag(i)
		}
		return finished
	})
	if releasing { // a user key takes far less work than a reservation
		b.calls[len(b.calls)-1].cost -= time.Duration(len(a.Members)) * costPerKey / 2
	}
	return result
}
