package client

import (
	"context"
	"errors"

	"github.com/seckill/reconciler/internal/stores/pgstore/claims"
	"github.com/seckill/reconciler/reservation"
)

// checkOrder applies [Query].CheckOrder and [Options].CheckOrderNumber to an order that Redis shows.
// Whatever goes wrong, the search's outcome stands.
func (g *Gateway) checkOrder(ctx context.Context, s *search) Found {
	found := s.best().found
	wanted := s.query.CheckOrder || g.o.CheckOrderNumber
	if !wanted || g.o.Orders == nil || found.State != StateOrderCreated || found.Source == FromPostgres {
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

	if g.o.CheckOrderNumber {
		found.OrderID = read.orderNumber(found.ReservationID, found.OrderID)
	}

	return found
}

// ActiveOrder returns the user's active order in one version. Call it before you tell a buyer [StateReleasing] or
// [StateReleased], with the version of that reservation. If Redis loses a click's reservation, the user can reserve again,
// and the shop then rejects one of the two, after the other's order has committed.
//
// It shares the queries of [Options].CheckQueued, even if that is off. Without a timely answer from [Options].Orders, it finds none.
func (g *Gateway) ActiveOrder(ctx context.Context, version reservation.VersionID, userID string) (_ Found, found bool) {
	q := Query{ActivityID: version.ActivityID, SKUID: version.SKUID, UserID: userID}
	if g.o.Orders == nil || q.validate() != nil {
		return Found{}, false
	}

	versions := g.versionsToSearch(ctx, q)
	read := &pollRead{buyer: &claims.Buyer{ActivityID: q.ActivityID, SKUID: q.SKUID, UserID: q.UserID}, askedOnce: true}

	if len(versions.all) == 0 || !g.polls.do(ctx, read) {
		return Found{}, false
	}

	for _, order := range g.lostOrders(ctx, newSearch(q, versions), read) {
		if order.sale.Version == version.Version {
			return order.found, true
		}
	}

	return Found{}, false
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
