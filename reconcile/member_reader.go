package reconcile

import (
	"context"

	"github.com/seckill/reconciler/reservation"
)

// view is what both sides say of one reservation of a scope.
type view struct {
	state    MemberState
	evidence reservation.OrderEvidence
	record   reservation.Record
	closed   bool // the version takes no reservations any more
	leaks    bool // units of the scope are reserved by nobody, or may be
}

func newView(state MemberState, record reservation.Record, reading *scopeReading) view {
	return view{
		state: state, record: record, closed: reading.closed(), leaks: !reading.counted || reading.deviation() > 0,
		evidence: reservation.ClassifyOrders(state.Scope, state.Reservation.UserID, record),
	}
}

// views reads both sides of members: Redis, then PostgreSQL. One that could
// not be read is nil, and its scope incomplete.
func (p *sets) views(ctx context.Context, queries []MemberQuery) []*view {
	views := make([]*view, len(queries))
	var ids []string
	states := p.members.MemberStates(ctx, queries)
	for _, q := range queries {
		// PostgreSQL cannot be asked for others; such a member is malformed.
		if reservation.ValidateID(q.ID) == nil {
			ids = append(ids, q.ID)
		}
	}
	var records map[string]reservation.Record
	var err error
	if len(ids) > 0 {
		records, err = p.claims.Records(ctx, ids)
	}
	for i, q := range queries {
		state, reading := states[i], p.targets[q.Scope]
		switch {
		case state.Err != nil:
			reading.fail(SourceRedis, state.Err.Error())
		case err != nil:
			reading.fail(SourcePostgres, err.Error())
		default:
			if state.Missing && reservation.ValidateID(state.ID) != nil {
				state.Malformed = &reservation.MalformedError{Cause: "invalid_id", Field: "reservation_id"}
			}
			v := newView(state, records[state.ID], reading)
			views[i] = &v
		}
	}
	return views
}
