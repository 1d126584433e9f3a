package client

import "context"

// A consumer that only inserts leaves its orders QUEUED in Redis until the daemon marks them. With
// [Options].CheckQueued, a lookup asks PostgreSQL, by one rule: whatever goes wrong, the answer stays QUEUED.

// checkQueued returns the outcome of a search that has found a queued reservation.
func (g *Gateway) checkQueued(ctx context.Context, s *search) Found {
	queued := s.best().found
	if !g.o.CheckQueued || g.o.Orders == nil {
		return queued
	}

	read := &pollRead{}
	for _, p := range s.places {
		if p.rank() > rankRefused || p.incomplete {
			read.ids = append(read.ids, p.id)
		}
	}

	if !g.polls.do(ctx, read) {
		return queued
	}

	s.apply(read.records)

	if !s.holdsUnit() && g.mayLagBehind() {
		inRedis, cancel := context.WithTimeout(ctx, g.redisTime(ctx))
		defer cancel()

		g.checkVersions(inRedis, &s.check)
	}

	found, err := g.outcome(s)
	if err != nil {
		return queued
	}

	if s.query.CheckOrder {
		return found
	}

	return asRedisWillShow(found, queued)
}

// asRedisWillShow reports a queued reservation's cancelled order as created, as Redis does until its unit is resold.
// ORDER_CANCELLED would invite a new click that is still refused, and the next poll after the daemon's mark would
// contradict it.
func asRedisWillShow(found, queued Found) Found {
	if found.State == StateOrderCancelled && found.ReservationID == queued.ReservationID && found.OrderID != "" {
		found.State = StateOrderCreated
	}

	return found
}
