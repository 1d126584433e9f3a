package client

import (
	"context"
	"errors"

	"github.com/seckill/reconciler/internal/stores/pgstore/claims"
)

// checkOrder takes the number of an order that Redis shows from the order itself, and applies [Query].CheckOrder.
// Whatever goes wrong, the search's outcome stands.
func (g *Gateway) checkOrder(ctx context.Context, s *search) Found {
	found := s.best().found
	if g.o.Orders == nil || found.State != StateOrderCreated || found.Source == FromPostgres {
		return found
	}

	read := &pollRead{ids: []string{found.ReservationID}, askedOnce: true}
	if !g.polls.do(ctx, read) {
		return found
	}

	s.apply(read.records)

	if recorded := s.best(); s.query.CheckOrder && recorded.rank() == rankCancelled {
		return recorded.found
	}

	found.OrderID = read.orderNumber(found.ReservationID, found.OrderID)

	return found
}

// preferOrder applies [Query].PreferOrder. One read is enough, because a shop rejects a second order only after the first
// has committed. An order in another version does not count: rejecting its buyer is the usual end of such a click.
func (g *Gateway) preferOrder(ctx context.Context, s *search, found Found) Found {
	q := s.query

	released := found.State == StateReleasing || found.State == StateReleased
	if !released || !q.PreferOrder || q.UserID == "" || g.o.Orders == nil {
		return found
	}

	read := &pollRead{buyer: &claims.Buyer{ActivityID: q.ActivityID, SKUID: q.SKUID, UserID: q.UserID}, askedOnce: true}
	if !g.polls.do(ctx, read) {
		return found
	}

	byUser := newSearch(Query{ActivityID: q.ActivityID, SKUID: q.SKUID, UserID: q.UserID}, s.versions)
	for _, order := range g.lostOrders(ctx, byUser, read) {
		if order.sale.Version == found.Scope.Version {
			return order.found
		}
	}

	return found
}

var errOrderNotSought = errors.New("not read: PostgreSQL did not say in time whether a reservation that Redis has lost got an order; repeat the lookup")

// seekOrder applies [Query].WasQueued to a search that has found no unit in Redis. A failover may have lost thousands of
// reservations, so their buyers share one query.
func (g *Gateway) seekOrder(ctx context.Context, s *search) error {
	read := &pollRead{}
	for _, p := range s.places {
		read.ids = append(read.ids, p.id)
	}

	if !g.polls.await(ctx, read, g.o.Timeout) {
		return errOrderNotSought
	}

	s.apply(read.records)

	return nil
}
