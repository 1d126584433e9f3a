package client

import (
	"context"
	"maps"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/seckill/reconciler/internal/rules/purchase"
	"github.com/seckill/reconciler/internal/stores/pgstore/claims"
	"github.com/seckill/reconciler/reservation"
)

const (
	pollIDsPerQuery = 8192
	maxWaitingPolls = 2 * pollIDsPerQuery
)

// pollReads asks PostgreSQL for lookups that already have an answer from Redis, which may be outdated.
// All of them share one batch at a time. Nothing is cached, so a read that begins after a commit sees it.
type pollReads struct {
	batches *sharedReads[*pollRead]
	budget  pollBudget

	retentionReads *rate.Limiter // see [Gateway.learnRetentions]
}

// pollRead is one lookup's part in a batch.
type pollRead struct {
	ids   []string
	buyer *claims.Buyer // whose orders are wanted too; may be nil
	// askedOnce means that no further poll will correct the answer, so the read also waits out a short pause of the budget.
	askedOnce bool

	ordered []string                      // the reservations of the buyer's orders
	records map[string]reservation.Record // of the whole batch; nil after a failure
	gone    map[string]bool               // of the whole batch: a primary has neither claim nor order
}

// orderNumber corrects the number that Redis has noted for a reservation's order. The shop may number an order after
// the daemon has marked it, and a failover may lose the order and give its number to another buyer.
func (r *pollRead) orderNumber(id, noted string) string {
	record := r.records[id]

	switch {
	case r.gone[id]:
		return ""
	case len(record.Orders) == 0, slices.ContainsFunc(record.Orders, func(o reservation.Order) bool { return o.OrderID == noted }):
		return noted
	default:
		return purchase.Of(record).OrderID
	}
}

// newPollReads takes a function that answers a batch, and returns the number of its queries.
func newPollReads(query func(context.Context, []*pollRead) (int, error)) *pollReads {
	p := &pollReads{retentionReads: rate.NewLimiter(1, 1)}

	p.batches = newSharedReads(pollIDsPerQuery, func(ctx context.Context, reads ...*pollRead) {
		p.budget.begin()
		p.budget.end(query(ctx, reads))
	})
	p.batches.capacity = maxWaitingPolls
	p.batches.linger = func(int) time.Duration { return p.budget.pause() }

	return p
}

// do reports whether the read was answered. Otherwise it may still be in use, and must not be touched.
// It does not wait in vain, because a waiting lookup holds one of the shop's workers, which purchases need too.
func (p *pollReads) do(ctx context.Context, read *pollRead) bool {
	wait := pollWait
	if pause := p.budget.pause(); read.askedOnce && pause > 0 {
		wait += min(pause, pollWait)
	}

	switch p.budget.outlook(wait) {
	case pollTimely:
		return p.await(ctx, read, wait)
	case pollUnhealthy:
		p.batches.inBackground(ctx, "", read)
		return false
	default:
		return false
	}
}

// await is [pollReads.do] for a lookup that has no answer without the read, and so waits for a slow batch too.
func (p *pollReads) await(ctx context.Context, read *pollRead, wait time.Duration) bool {
	err := p.batches.do(ctx, "", read, max(len(read.ids), 1), wait)
	return err == nil && read.records != nil
}

func (g *Gateway) queryPolls(ctx context.Context, reads []*pollRead) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, g.o.Timeout)
	defer cancel()

	queries, err := answerPolls(ctx, g.o.Orders, reads)
	g.warnings.queued.report(ctx, err)

	return queries, err
}

func answerPolls(ctx context.Context, db Querier, reads []*pollRead) (queries int, _ error) {
	if slices.ContainsFunc(reads, func(r *pollRead) bool { return r.buyer != nil }) {
		queries++

		if err := findOrdered(ctx, db, reads); err != nil {
			return queries, err
		}
	}

	var ids []string
	for _, r := range reads {
		ids = append(ids, r.ids...)
		ids = append(ids, r.ordered...)
	}

	if len(ids) > 0 {
		queries++
	}

	slices.Sort(ids)
	ids = slices.Compact(ids)

	records, primary, err := claims.ReadWithRole(ctx, db, ids)
	if err != nil {
		return queries, err
	}

	gone := map[string]bool{}

	for _, id := range ids {
		if _, recorded := records[id]; primary && !recorded {
			gone[id] = true
		}
	}

	// The daemon acts on a fence only after it has verified the server. Redis shows when it has.
	maps.DeleteFunc(records, func(_ string, r reservation.Record) bool {
		return len(r.Orders) == 0 && r.Claim != nil && r.Claim.Outcome == reservation.OutcomeFenced
	})

	for _, r := range reads {
		r.records = records
		r.gone = gone
	}

	return queries, nil
}

func findOrdered(ctx context.Context, db Querier, reads []*pollRead) error {
	var buyers []claims.Buyer

	for _, r := range reads {
		if r.buyer != nil {
			buyers = append(buyers, *r.buyer)
		}
	}

	ordered, err := claims.OrderedBy(ctx, db, buyers)
	if err != nil {
		return err
	}

	for _, r := range reads {
		if r.buyer != nil {
			r.ordered = ordered[*r.buyer]
		}
	}

	return nil
}
