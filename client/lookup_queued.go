package client

import (
	"context"
	"maps"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/seckill/reconciler/internal/stores/pgstore/claims"
	"github.com/seckill/reconciler/reservation"
)

// A consumer that only inserts leaves its orders QUEUED in Redis until the daemon marks them. With
// [Options].CheckQueued, a lookup asks PostgreSQL, by one rule: whatever goes wrong, the answer stays QUEUED.

const (
	// Together these allow at most 20 queries in any second.
	queuedQueriesPerSecond = 18
	queuedQueryBurst       = 2

	queuedIDsPerQuery = 8192
	maxQueuedLookups  = 2 * queuedIDsPerQuery // that wait for a query

	// queuedWait leaves a lookup time to read Redis and answer within a quarter of a second.
	queuedWait = 200 * time.Millisecond
)

// queuedRead is one lookup's part in a shared query.
type queuedRead struct {
	ids     []string
	records map[string]reservation.Record // of the whole query; empty after a failure
}

// newQueuedReads has a budget of its own, which only reservations that Redis has can use. Nothing is cached, so a poll
// that arrives after a commit sees it.
func (g *Gateway) newQueuedReads() *sharedReads[*queuedRead] {
	query := func(ctx context.Context, reads ...*queuedRead) {
		g.warnings.queued.report(ctx, g.queryQueued(ctx, reads))
	}

	return newSharedReads(queuedIDsPerQuery, query).paced(rate.NewLimiter(queuedQueriesPerSecond, queuedQueryBurst), maxQueuedLookups)
}

func (g *Gateway) queryQueued(ctx context.Context, reads []*queuedRead) error {
	ctx, cancel := context.WithTimeout(ctx, g.o.Timeout)
	defer cancel()

	var ids []string
	for _, r := range reads {
		ids = append(ids, r.ids...)
	}

	slices.Sort(ids)

	records, err := claims.Read(ctx, g.o.Orders, slices.Compact(ids))
	if err != nil {
		return err
	}

	// The daemon acts on a fence only after it has verified the server. Redis shows when it has.
	maps.DeleteFunc(records, func(_ string, r reservation.Record) bool {
		return len(r.Orders) == 0 && r.Claim != nil && r.Claim.Outcome == reservation.OutcomeFenced
	})

	for _, r := range reads {
		r.records = records
	}

	return nil
}

// checkQueued returns the outcome of a search that has found a queued reservation.
func (g *Gateway) checkQueued(ctx context.Context, s *search) Found {
	queued := s.best().found
	if !g.o.CheckQueued || g.o.Orders == nil {
		return queued
	}

	read := &queuedRead{}
	for _, p := range s.places {
		if p.rank() > rankRefused || p.incomplete {
			read.ids = append(read.ids, p.id)
		}
	}

	if err := g.queuedReads.do(ctx, "", read, len(read.ids), queuedWait); err != nil {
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

	// Redis shows a cancelled order as created until its unit is resold. ORDER_CANCELLED would invite a new click that
	// is still refused, and the next poll after the daemon's mark would contradict it.
	if found.State == StateOrderCancelled && found.ReservationID == queued.ReservationID && found.OrderID != "" {
		found.State = StateOrderCreated
	}

	return found
}
