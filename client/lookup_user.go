package client

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/seckill/reconciler/internal/stores/pgstore/claims"
	"github.com/seckill/reconciler/reservation"
)

// A lookup by user tells what the buyer holds: an active order in any retained version, or else a reservation that is
// undecided, or else the newest outcome.
//
// Its first search reads only the user key of each version, and finds no outcome. It therefore passes every check that
// NOT_FOUND must pass, which proves that no version hides a reservation. It then reads the reservations that those keys
// name, and asks PostgreSQL where Redis may be outdated.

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

// holding is one of the buyer's reservations.
type holding struct {
	place

	replaced bool // a newer version has opened, so Redis no longer learns of a cancellation
	inactive bool // PostgreSQL shows that its order is cancelled
	doubtful bool // PostgreSQL has not confirmed its order, so a newer reservation may follow a cancellation
}

// priority orders a buyer's holdings. The highest is the answer, and among equals the newest.
type priority int

const (
	prioritySkipped priority = iota
	priorityOutcome
	priorityDoubtfulOrder
	priorityUnknown
	priorityUndecided
	priorityOrder
)

func (h *holding) priority() priority {
	switch rank := h.rank(); {
	case rank == rankNothing, h.replaced && (h.inactive || rank == rankCancelled):
		return prioritySkipped
	case h.err != nil:
		return priorityUnknown
	case rank == rankQueued:
		return priorityUndecided
	case rank != rankOrdered, h.inactive:
		return priorityOutcome
	case h.doubtful:
		return priorityDoubtfulOrder
	default:
		return priorityOrder
	}
}

// lookupHoldings answers a lookup by user whose first search is complete.
func (g *Gateway) lookupHoldings(ctx context.Context, s *search) (Found, error) {
	holdings := g.checkHoldings(ctx, s, g.readHoldings(ctx, s))

	switch best := bestHolding(holdings); {
	case best == nil:
		return Found{}, ErrNotFound
	case best.err != nil:
		return Found{}, best.busy(s.query, best.err)
	default:
		return best.found, nil
	}
}

// bestHolding is nil if the buyer holds nothing.
func bestHolding(holdings []*holding) *holding {
	holdings = slices.DeleteFunc(holdings, func(h *holding) bool { return h.priority() == prioritySkipped })
	if len(holdings) == 0 {
		return nil
	}

	return slices.MaxFunc(holdings, func(a, b *holding) int {
		return cmp.Or(cmp.Compare(a.priority(), b.priority()), cmp.Compare(a.sale.Version, b.sale.Version))
	})
}

// readHoldings reads the reservations that the user keys name, and returns the newest first.
func (g *Gateway) readHoldings(ctx context.Context, s *search) (holdings []*holding) {
	var searches []*search

	for _, p := range s.newestFirst() {
		if p.userKey != "" {
			searches = append(searches, searchAt(p, s.query, p.userKey))
		}
	}

	if len(searches) == 0 {
		return nil
	}

	inRedis, cancel := context.WithTimeout(ctx, g.redisTime(ctx))
	defer cancel()

	g.searchRedis(inRedis, searches...)

	if newest := searches[0]; g.o.Orders != nil && newest.needsOrders() {
		if err := g.searchPostgres(ctx, newest); err != nil {
			newest.best().err = err
		}
	}

	for _, one := range searches {
		p := one.best()
		holdings = append(holdings, &holding{place: *p, replaced: s.hasReplaced(p.sale)})
	}

	return holdings
}

// checkHoldings corrects the holdings from PostgreSQL, and adds the orders of versions that Redis lacks.
func (g *Gateway) checkHoldings(ctx context.Context, s *search, holdings []*holding) []*holding {
	checked := g.holdingsToCheck(s, holdings)
	if len(checked) == 0 && !s.lacksVersion() {
		return holdings
	}

	read := &pollRead{askedOnce: len(holdings) != 1 || holdings[0].rank() != rankQueued}
	for _, h := range checked {
		read.ids = append(read.ids, h.id)
	}

	if q := s.query; s.lacksVersion() {
		read.buyer = &claims.Buyer{ActivityID: q.ActivityID, SKUID: q.SKUID, UserID: q.UserID}
	}

	if g.o.Orders == nil || !g.polls.do(ctx, read) {
		for i, h := range holdings {
			h.doubtful = i > 0
		}

		return holdings
	}

	for _, h := range checked {
		if g.checksNumberOf(h) {
			h.found.OrderID = read.orderNumber(h.id, h.found.OrderID)
		}

		h.correct(s.query, read.records)
	}

	return append(holdings, g.lostOrders(ctx, s, read)...)
}

// holdingsToCheck leaves out a buyer's only reservation if it is in the current version, and decided without an order
// whose number is to be checked.
func (g *Gateway) holdingsToCheck(s *search, holdings []*holding) []*holding {
	return slices.DeleteFunc(slices.Clone(holdings), func(h *holding) bool {
		if h.rank() == rankQueued {
			return !g.o.CheckQueued
		}

		return len(holdings) == 1 && !h.replaced && !s.lacksVersion() && !g.checksNumberOf(h)
	})
}

func (g *Gateway) checksNumberOf(h *holding) bool {
	return g.o.CheckOrderNumber && h.rank() == rankOrdered && h.found.Source == FromRedis
}

// correct applies PostgreSQL's record, unless that leaves the outcome unknown, as for a deleted or archived order.
func (h *holding) correct(q Query, records map[string]reservation.Record) {
	s := searchAt(h.place, q, h.id)
	s.apply(records)

	recorded := s.best()
	if recorded.err != nil {
		h.doubtful = h.replaced
		return
	}

	h.inactive = recorded.rank() == rankCancelled

	switch h.rank() {
	case rankOrdered: // Redis's answer stands until the unit is resold
	case rankQueued:
		h.found = asRedisWillShow(recorded.found, h.found)
	default:
		h.place = *recorded
	}
}

// searchAt is a search for one reservation in one place.
func searchAt(p place, q Query, id string) *search {
	p.id = id
	q.ReservationID = id

	return &search{query: q, places: []place{p}}
}

func (s *search) newestFirst() []place {
	return slices.SortedFunc(slices.Values(s.places), func(a, b place) int { return cmp.Compare(b.sale.Version, a.sale.Version) })
}

// hasReplaced reports whether a newer version has opened. One that is only listed has not.
func (s *search) hasReplaced(sale Sale) bool {
	return slices.ContainsFunc(s.places, func(p place) bool { return p.sale.Version > sale.Version && p.age != later })
}
