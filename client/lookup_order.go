package client

import "context"

// checkOrder applies [Query].CheckOrder to a search that has an outcome. Whatever goes wrong, that outcome stands.
func (g *Gateway) checkOrder(ctx context.Context, s *search) Found {
	found := s.best().found
	if !s.query.CheckOrder || g.o.Orders == nil || found.State != StateOrderCreated || found.Source == FromPostgres {
		return found
	}

	read := &pollRead{ids: []string{found.ReservationID}, askedOnce: true}
	if !g.polls.do(ctx, read) {
		return found
	}

	s.apply(read.records)

	if recorded := s.best(); recorded.rank() == rankCancelled {
		return recorded.found
	}

	return found
}
