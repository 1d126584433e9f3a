package client

import (
	"context"
	"errors"

	"github.com/seckill/reconciler/reservation"
)

// A lookup by user takes two searches. The first reads only the user key of each version, and finds no outcome. It
// therefore passes every check that NOT_FOUND must pass, which proves that no version hides a newer reservation. The
// second is a lookup by reservation id.

var errUserKeyMalformed = errors.New("the user key does not hold a reservation id")

// byUser reports whether the query names neither a request nor a reservation.
func (q Query) byUser() bool { return q.RequestID == "" && q.ReservationID == "" }

// userKeyOutcome is a place's outcome in the first search.
func (r recordReads) userKeyOutcome(p *place) error {
	switch {
	case r.user.Err() == nil && reservation.ValidateID(p.userKey) != nil:
		return errUserKeyMalformed
	case p.mayBeLost():
		return errBucketMissing
	default:
		return ErrNotFound
	}
}

// lookupNewest makes the second search, for the reservation in the newest version.
func (g *Gateway) lookupNewest(ctx context.Context, s *search) (Found, error) {
	q := s.query
	newest := int64(-1)

	for _, p := range s.places {
		if p.userKey != "" && p.sale.Version > newest {
			newest = p.sale.Version
			q.ReservationID = p.userKey
		}
	}

	if q.ReservationID == "" {
		return Found{}, ErrNotFound
	}

	return g.lookup(ctx, q)
}
