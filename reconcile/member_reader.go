package reconcile

import (
	"context"
	"iter"
	"maps"
	"slices"

	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// view is one reservation as Redis and PostgreSQL show it.
type view struct {
	state    stockcount.MemberState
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

	sparesOthers bool
}

// sparingOthers returns a reader with which a scope whose records cannot be read does not fail the others of its page.
// That costs a statement for each scope while PostgreSQL is down.
func (r memberReader) sparingOthers() memberReader {
	r.sparesOthers = true
	return r
}

// failsWith names the queries whose records fail together.
func (r memberReader) failsWith(q stockcount.MemberQuery) reservation.Scope {
	if r.sparesOthers {
		return q.Scope
	}
	return reservation.Scope{}
}

// recordsOf reads the records of several sets of reservations in one statement. If that fails, it reads each set alone.
func recordsOf[K comparable](ctx context.Context, claims Claims, sets map[K][]string) (records map[string]reservation.Record, unread map[K]error) {
	all := slices.Concat(slices.Collect(maps.Values(sets))...)
	if len(all) == 0 {
		return nil, nil
	}
	records, err := claims.Records(ctx, all)
	if err == nil {
		return records, nil
	}
	records, unread = map[string]reservation.Record{}, map[K]error{}
	for key, ids := range sets {
		switch {
		case len(ids) == 0:
		case len(ids) == len(all) || ctx.Err() != nil:
			unread[key] = err
		default:
			var own map[string]reservation.Record
			own, unread[key] = claims.Records(ctx, ids)
			maps.Copy(records, own)
		}
	}
	return records, unread
}

// read returns one view for each query.
func (r memberReader) read(ctx context.Context, queries []stockcount.MemberQuery) []view {
	views := make([]view, len(queries))
	for i, v := range r.views(ctx, queries, nil) {
		views[i] = v
	}
	return views
}

// views has read both sides when it returns, and then makes one view at a time. Redis is read first: PostgreSQL
// decides, so its answer must be the newer one. results are nil, or those of [Members].ScannedStates.
func (r memberReader) views(ctx context.Context, queries []stockcount.MemberQuery, results []string) iter.Seq2[int, view] {
	var states []stockcount.MemberState
	if results != nil {
		states = r.redis.ScannedStates(ctx, queries, results)
	} else {
		states = r.redis.MemberStates(ctx, queries)
	}
	ids := map[reservation.Scope][]string{}
	for _, q := range queries {
		if reservation.ValidateID(q.ID) == nil { // PostgreSQL cannot be asked for other ids
			ids[r.failsWith(q)] = append(ids[r.failsWith(q)], q.ID)
		}
	}
	records, unread := recordsOf(ctx, r.claims, ids)
	elsewhere := r.inOtherBuckets(ctx, states, records)
	return func(yield func(int, view) bool) {
		for i, query := range queries {
			var v view
			switch state := &states[i]; {
			case state.Err != nil:
				v.err = stockcount.FromRedis(state.Err)
			case unread[r.failsWith(query)] != nil:
				v.err = unread[r.failsWith(query)]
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
func (r memberReader) inOtherBuckets(ctx context.Context, states []stockcount.MemberState, records map[string]reservation.Record) map[int]stockcount.HeldReply {
	var queries []stockcount.MemberQuery
	var of []int
	for i := range states {
		s := &states[i]
		if s.Err != nil || !s.Missing || !placedByUser(s.Scope, records[s.ID]) {
			continue
		}
		for bucket := range r.scopes[s.Scope].Version.Count {
			if bucket != s.Scope.Bucket {
				queries = append(queries, stockcount.MemberQuery{Scope: s.Scope.VersionID().Scope(bucket), ID: s.ID})
				of = append(of, i)
			}
		}
	}
	if len(queries) == 0 {
		return nil
	}
	found := map[int]stockcount.HeldReply{}
	for k, other := range r.redis.MemberStates(ctx, queries) {
		if !found[of[k]].There && (other.Err != nil || !other.Missing) {
			found[of[k]] = stockcount.HeldReply{There: other.Err == nil, Err: other.Err}
		}
	}
	return found
}

// placedByUser reports whether the record is an active order that only its user puts into this bucket.
func placedByUser(s reservation.Scope, record reservation.Record) bool {
	e := reservation.ClassifyOrders(s, "", record)
	return e.State == reservation.OrderExists && e.Active && record.Orders[0].Bucket < 0
}

func newView(state stockcount.MemberState, record reservation.Record, scope *scopeReading) view {
	if state.Missing && reservation.ValidateID(state.ID) != nil {
		state.Malformed = &reservation.MalformedError{Cause: "invalid_id", Field: "reservation_id"}
	}
	return view{
		state: state, record: record, closed: scope.Closed(), leaks: !scope.Counted || scope.Deviation() > 0,
		evidence: reservation.ClassifyOrders(state.Scope, state.Reservation.UserID, record),
	}
}
