package reconcile

import (
	"context"
	"iter"

	"github.com/seckill/reconciler/internal/counting"
	"github.com/seckill/reconciler/reservation"
)

// view is one reservation as Redis and PostgreSQL show it.
type view struct {
	state    MemberState
	evidence reservation.OrderEvidence
	record   reservation.Record
	closed   bool  // the version takes no reservations any more
	leaks    bool  // the scope may have reserved units that nobody holds
	err      error // why it could not be read; all else is empty then
}

// memberReader reads reservations from Redis and PostgreSQL. The set pass and the repairs both use it.
// It changes nothing, so each caller decides what a failed read means.
type memberReader struct {
	redis  Members
	claims Claims
	scopes map[reservation.Scope]*scopeReading
}

// read returns one view for each query.
func (r memberReader) read(ctx context.Context, queries []MemberQuery) []view {
	views := make([]view, len(queries))
	for i, v := range r.views(ctx, queries, nil) {
		views[i] = v
	}
	return views
}

// views has read both sides when it returns, and then makes one view at a time. Redis is read first: PostgreSQL
// decides, so its answer must be the newer one. results are nil, or those of [ScannedMembers].
func (r memberReader) views(ctx context.Context, queries []MemberQuery, results []string) iter.Seq2[int, view] {
	var states []MemberState
	if source, ok := r.redis.(ScannedMembers); ok && results != nil {
		states = source.ScannedStates(ctx, queries, results)
	} else {
		states = r.redis.MemberStates(ctx, queries)
	}
	ids := make([]string, 0, len(queries))
	for _, q := range queries {
		if reservation.ValidateID(q.ID) == nil { // PostgreSQL cannot be asked for other ids
			ids = append(ids, q.ID)
		}
	}
	var records map[string]reservation.Record
	var err error
	if len(ids) > 0 {
		records, err = r.claims.Records(ctx, ids)
	}
	return func(yield func(int, view) bool) {
		for i, query := range queries {
			var v view
			switch state := &states[i]; {
			case state.Err != nil:
				v.err = counting.FromRedis(state.Err)
			case err != nil:
				v.err = err
			default:
				v = newView(*state, records[state.ID], r.scopes[query.Scope])
			}
			if !yield(i, v) {
				return
			}
		}
	}
}

func newView(state MemberState, record reservation.Record, scope *scopeReading) view {
	if state.Missing && reservation.ValidateID(state.ID) != nil {
		state.Malformed = &reservation.MalformedError{Cause: "invalid_id", Field: "reservation_id"}
	}
	return view{
		state: state, record: record, closed: scope.Closed(), leaks: !scope.Counted || scope.Deviation() > 0,
		evidence: reservation.ClassifyOrders(state.Scope, state.Reservation.UserID, record),
	}
}
