package inspect

import (
	"context"
	"fmt"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// UserFinding is everything that is known of one user.
type UserFinding struct {
	Markers      []MarkerFinding
	Orders       []pgstore.FoundOrder
	Reservations []Explanation
	Unread       []Unread
}

// MarkerFinding is the live reservation that a user has in a scope.
type MarkerFinding struct {
	Scope         reservation.Scope
	ReservationID string
}

// User finds a user's markers in Redis and orders in PostgreSQL.
func (i *Inspector) User(ctx context.Context, userID string, in In) (UserFinding, error) {
	var f UserFinding
	if err := reservation.ValidateBuyerID(userID); err != nil {
		return f, fmt.Errorf("the user id: %w", err)
	}
	f.Orders, f.Reservations = i.lookUp(ctx, in, pgstore.OrderQuery{UserID: userID}, &f.Unread, func(where []candidate, homes map[string][]candidate) {
		i.markers(ctx, &f, userID, where, homes)
	})
	if len(f.Markers)+len(f.Orders) == 0 && len(f.Unread) == 0 {
		return f, fmt.Errorf("the user has no live reservation in any registered scope, and no order: %w", pgstore.ErrNotFound)
	}
	return f, nil
}

func (i *Inspector) markers(ctx context.Context, f *UserFinding, userID string, where []candidate, homes map[string][]candidate) {
	var scopes []reservation.Scope
	var own []candidate
	for _, c := range where {
		s := c.scope
		if c.buckets == 0 || reservation.BucketOf(s.ActivityID, s.SKUID, userID, c.buckets) == s.Bucket {
			scopes, own = append(scopes, s), append(own, c)
		}
	}
	for k, reply := range i.Stores.Redis.Markers(ctx, scopes, userID) {
		switch {
		case reply.Err != nil:
			addUnread(&f.Unread, SourceRedis, reply.Err)
		case reply.ReservationID != "":
			f.Markers = append(f.Markers, MarkerFinding{scopes[k], reply.ReservationID})
			homes[reply.ReservationID] = append(homes[reply.ReservationID], own[k])
		}
	}
}
