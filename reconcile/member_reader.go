package reconcile

import (
	"context"
	"iter"

	"github.com/seckill/reconciler/internal/stockcount"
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
	elsewhere := r.inOtherBuckets(ctx, states, records)
	return func(yield func(int, view) bool) {
		for i, query := range queries {
			var v view
			switch state := &states[i]; {
			case state.Err != nil:
				v.err = stockcount.FromRedis(state.Err)
			case err != nil:
				v.err = err
			case elsewhere[i].Err != nil:
				v.err = stockcount.FromRedis(elsewhere[i].Err)
			default:
				v = newView(*state, records[state.ID], r.scopes[query.Scope])
				if elsewhere[i].There {
					v.evidence.State, v.evidence.Cause = reservation.OrderContradictory, reservation.CauseOrderScopeMismatch
				}
			}
			if !yield(i, v) {
				return
			}
		}
	}
}

// inOtherBuckets looks for reservations that seem lost in the other buckets of their version, by the index of their state.
// If an order names no bucket, its user tells it, and staff may have changed the user. A restore would then take a second unit.
func (r memberReader) inOtherBuckets(ctx context.Context, states []MemberState, records map[string]reservation.Record) map[int]HeldReply {
	var queries []MemberQuery
	var of []int
	for i := range states {
		s := &states[i]
		if s.Err != nil || !s.Missing || !placedByUser(s.Scope, records[s.ID]) {
			continue
		}
		for bucket := range r.scopes[s.Scope].Version.Count {
			if bucket != s.Scope.Bucket {
				queries, of = append(queries, MemberQuery{Ref: Ref{Scope: s.Scope.VersionID().Scope(bucket), ID: s.ID}}), append(of, i)
			}
		}
	}
	if len(queries) == 0 {
		return nil
	}
	found := map[int]HeldReply{}
	for k, other := range r.redis.MemberStates(ctx, queries) {
		if !found[of[k]].There && (other.Err != nil || !other.Missing) {
			found[of[k]] = HeldReply{There: other.Err == nil, Err: other.Err}
		}
	}
	return found
}

// placedByUser reports whether the record is an active order that only its user puts into this bucket.
func placedByUser(s reservation.Scope, record reservation.Record) bool {
	e := reservation.ClassifyOrders(s, "", record)
	return e.State == reservation.OrderExists && e.Active && record.Orders[0].Bucket < 0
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
