package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore/claims"
	"github.com/seckill/reconciler/reservation"
)

// lookupWait lets a short burst of lookups pass the limit one after another.
const lookupWait = 100 * time.Millisecond

var errLookupLimit = errors.New("not read: Options.MaxLookups queries to PostgreSQL are running; repeat the lookup")

// searchPostgres looks for orders, and for claims that exclude one, in one query. Those replace what Redis has shown.
func (g *Gateway) searchPostgres(ctx context.Context, searches ...*search) error {
	ctx, cancel := context.WithTimeout(ctx, g.o.Timeout)
	defer cancel()
	var ids []string
	for _, s := range searches {
		for _, p := range s.places {
			ids = append(ids, p.id)
		}
	}
	slices.Sort(ids)
	if err := g.beginQuery(ctx); err != nil {
		return err
	}
	defer g.endQuery()
	records, err := claims.Read(ctx, g.o.Orders, slices.Compact(ids))
	if err != nil {
		return err
	}
	for _, s := range searches {
		s.apply(records)
	}
	return nil
}

// beginQuery keeps a polling crowd from taking PostgreSQL away from the order consumer. After a success, call endQuery.
func (g *Gateway) beginQuery(ctx context.Context) error {
	if g.lookups == nil {
		return nil
	}
	select {
	case g.lookups <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(lookupWait):
		g.metrics.shed.WithLabelValues(shedLookup).Inc()
		return errLookupLimit
	}
}

func (g *Gateway) endQuery() {
	if g.lookups != nil {
		<-g.lookups
	}
}

func (s *search) apply(records map[string]reservation.Record) {
	var found Found
	var err error
	for i := range s.places {
		p := &s.places[i]
		if i == 0 || p.id != s.places[i-1].id { // a search by id has one record for all its places
			found, err = foundRecord(s.places, p.id, records[p.id], s.query)
		}
		// A claim does not show how far the release has come.
		known := found.State == StateReleasing && (p.rank() == rankReleasing || p.rank() == rankReleased)
		if !errors.Is(err, ErrNotFound) && !known {
			p.found, p.err = found, err
		}
	}
}

// foundRecord answers from the orders, or else from the claim. Where they disagree, the daemon opens a task, but the
// buyer still has the order.
func foundRecord(places []place, id string, record reservation.Record, q Query) (Found, error) {
	if record.Claim == nil && len(record.Orders) == 0 || !q.owns(buyerOf(record)) {
		return Found{}, ErrNotFound
	}
	found := Found{Source: FromPostgres, Scope: scopeOf(places, id, record), ReservationID: id}
	switch active := slices.IndexFunc(record.Orders, func(o reservation.Order) bool { return o.Active }); {
	case active >= 0:
		found.State, found.OrderID = StateOrderCreated, record.Orders[active].OrderID
	case slices.ContainsFunc(record.Orders, func(o reservation.Order) bool { return !o.StatusKnown }):
		return Found{}, fmt.Errorf("reservation %s: %s", id, reservation.CauseUnknownOrderStatus)
	case len(record.Orders) > 0:
		found.State, found.OrderID = StateOrderCancelled, record.Orders[0].OrderID
	case record.Claim.Outcome != reservation.OutcomeFenced && record.Claim.Outcome != reservation.OutcomeRejected:
		return Found{}, fmt.Errorf("reservation %s: %s", id, reservation.CauseOrderMissing)
	case record.Claim.Reason == claims.ReasonOrderRolledBack:
		found.State = StateOrderCancelled
	default:
		found.State = StateReleasing
	}
	return found, nil
}

// buyerOf returns the user who reserved, or "". The claim comes first, since staff can give an order to another user.
func buyerOf(record reservation.Record) string {
	if record.Claim != nil && record.Claim.UserID != "" {
		return record.Claim.UserID
	}
	for _, o := range record.Orders {
		if o.UserID != "" {
			return o.UserID
		}
	}
	return ""
}

// scopeOf picks the place that fits the record, or else the first. A shop's tables may lack version and bucket, and
// staff can edit those of an order.
func scopeOf(places []place, id string, record reservation.Record) reservation.Scope {
	version, bucket := int64(-1), int64(-1)
	for _, o := range record.Orders {
		version, bucket = max(version, o.Version), max(bucket, o.Bucket)
	}
	if claim := record.Claim; claim != nil && claim.Version >= 0 {
		version = claim.Version
	}
	if claim := record.Claim; claim != nil && claim.Bucket >= 0 {
		bucket = claim.Bucket
	}
	of := func(p place) bool {
		return p.id == id && (version < 0 || p.scope.Version == version) && (bucket < 0 || p.scope.Bucket == bucket)
	}
	if i := slices.IndexFunc(places, of); i >= 0 {
		return places[i].scope
	}
	return places[slices.IndexFunc(places, func(p place) bool { return p.id == id })].scope
}
