package client

import (
	"context"
	"errors"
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
