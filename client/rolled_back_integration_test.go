//go:build integration

package client_test

import (
	"testing"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/reservation"
)

func TestARolledBackOrderIsShownAsCancelled(t *testing.T) {
	t.Parallel()
	s := rolledShopOn(t, "standalone")
	withOrders := s.selling(0, client.Options{Orders: s.owner})

	released := s.reach(0, "ann", client.StateReleased)
	s.must(s.rdb.HSet(t.Context(), reservation.DefaultKeyspace.Reservation(released.Scope, released.ReservationID), "release_reason", "order_rolled_back").Err())
	s.wantLookup(s.selling(0, client.Options{}), "ann", client.StateOrderCancelled, "from Redis")
	s.wantRetry(withOrders, "ann", client.StateOrderCancelled, "from Redis")

	ordered := s.reach(0, "bob", client.StateOrderCreated)
	_, err := s.owner.Exec(t.Context(), `DELETE FROM shop.orders WHERE reservation_id = $1`, ordered.ReservationID)
	s.must(err)
	_, err = s.owner.Exec(t.Context(), `SELECT seckill.fence_missing_orders(ARRAY[$1], 'order_rolled_back', $2)`, ordered.ReservationID, ordered.Scope.Tag())
	s.must(err)
	s.lose(s.versions[0], "bob", "user", "result", "reservation")
	s.wantLookup(withOrders, "bob", client.StateOrderCancelled, "from PostgreSQL")
}
