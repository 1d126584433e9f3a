package client

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/seckill/reconciler/reservation"
)

// A lookup by user tells what the buyer holds: an active order in any retained version, or else a reservation that is
// undecided, or else the newest outcome.
//
// Its first search reads only the user key of each version, and finds no outcome. It therefore passes every check that
// NOT_FOUND must pass, which proves that no version hides a reservation. It then reads the reservations that those keys
// name, and asks PostgreSQL about them and about the buyer's other orders. Without PostgreSQL's answer, an order in
// version 7 beside a queued reservation in version 8 gives QUEUED, because that order may have been cancelled since.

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
	case rank == rankNothing, h.replaced && rank == rankCancelled:
		return prioritySkipped
	case h.err != nil:
		return priorityUnknown
	case rank == rankQueued:
		return priorityUndecided
	case rank != rankOrdered:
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
		if err := g.searchPostgres(ctx, newest, g.o.Timeout); err != nil {
			newest.best().err = err
		}
	}

	for _, one := range searches {
		p := one.best()
		holdings = append(holdings, &holding{place: *p, replaced: s.hasReplaced(p.sale)})
	}

	return holdings
}

// checkHoldings corrects the holdings from PostgreSQL, and adds the buyer's active orders that Redis does not show.
func (g *Gateway) checkHoldings(ctx context.Context, s *search, holdings []*holding) []*holding {
	read := holdingsRead(s, holdings)

	if g.o.Orders == nil || !g.polls.try(ctx, read) {
		for i, h := range holdings {
			h.doubtful = i > 0
		}

		return holdings
	}

	for _, h := range holdings {
		h.correct(s.query, read)
	}

	if read.buyer == nil && !slices.ContainsFunc(holdings, (*holding).ordered) { // Redis's order is cancelled or lost
		read = &pollRead{buyer: s.query.buyer(), askedOnce: true}
		if !g.polls.try(ctx, read) {
			return holdings
		}
	}

	// A standby may not have the cancellation of an order whose unit Redis has returned.
	outdated := func(h *holding) bool { return !read.primary && !h.incomplete }

	return append(holdings, slices.DeleteFunc(g.activeOrders(ctx, s, read), outdated)...)
}

func (h *holding) ordered() bool { return h.rank() == rankOrdered }

// holdingsRead asks about the buyer's other orders only if Redis shows none, which spares a winner one query.
func holdingsRead(s *search, holdings []*holding) *pollRead {
	read := &pollRead{askedOnce: len(holdings) != 1 || holdings[0].rank() != rankQueued, spare: len(holdings) == 0}

	for _, h := range holdings {
		read.ids = append(read.ids, h.id)

		if h.ordered() {
			read.noted = append(read.noted, h.id)
		}
	}

	if len(read.noted) == 0 || s.lacksVersion() {
		read.buyer = s.query.buyer()
	}

	return read
}

// correct applies PostgreSQL's record, unless that leaves the outcome unknown, as for a deleted or archived order.
func (h *holding) correct(q Query, read *pollRead) {
	if h.ordered() {
		h.found = read.correctOrder(h.found)
		h.doubtful = h.replaced && len(read.records[h.id].Orders) == 0

		return
	}

	s := searchAt(h.place, q, h.id)
	s.apply(read.withoutFences())

	if recorded := s.best(); recorded.err == nil {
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
