package client

import (
	"context"
	"time"
)

// saleIsOver reports whether a request that a search has not found can no longer reserve. Until then, the search may
// have overtaken its purchase. A paused or closed version proves nothing, because a roll passes through both states.
func (g *Gateway) saleIsOver(ctx context.Context, s *search) bool {
	if s.over {
		return true
	}

	newest := s.check.newest.Version

	for i := range s.places {
		p := &s.places[i]
		expired := p.absent && !p.incomplete
		replaced := p.sale.Version < newest && (p.absent || p.closed)

		if p.nextVersion > newest {
			return false
		}

		if !expired && !replaced && !g.endedBefore(ctx, p, s.began) {
			return false
		}
	}

	return true
}

// endedBefore reports whether the place's sale had ended at that moment, by the clock that reserve.lua uses. The
// gateway's own clock only saves the round trip while the sale runs.
func (g *Gateway) endedBefore(ctx context.Context, p *place, moment time.Time) bool {
	end := time.UnixMilli(p.endsAtMS)
	if p.endsAtMS == 0 || moment.Before(end) {
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, g.redisTime(ctx))
	defer cancel()

	now, err := g.timeAt(ctx, p.scope)
	g.warnings.saleEnd.report(ctx, err)

	return err == nil && now.Sub(end) >= time.Since(moment)
}
