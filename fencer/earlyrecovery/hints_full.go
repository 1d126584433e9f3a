package earlyrecovery

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// Reject fences and releases the unanswered reservations of full versions. PostgreSQL refuses their orders, and a
// consumer that does not know that error retries them, perhaps ahead of its whole queue.
func (h *Hints) Reject(ctx context.Context) *worker.Tally {
	tally := worker.NewTally()
	h.refresh(ctx, tally)

	waiting := h.undecided.stalledVersions(max(h.Walk.Policy().FirstLook, answerPatience))
	due := h.counts.due(waiting)

	if len(due) == 0 || h.stopped(ctx, worker.JobCompensator) {
		return tally
	}

	began := time.Now()
	full, err := h.Postgres.FullVersions(ctx, due)
	h.counts.note(due, began)
	tally.Failed(err)

	for _, version := range full {
		for batch := range slices.Chunk(h.permitted(ctx, waiting[version].refs, tally, worker.JobCompensator), h.Walk.Limits.Batch) {
			h.rejectBatch(ctx, batch, tally)
		}
	}

	return tally
}

func (h *Hints) rejectBatch(ctx context.Context, refs []reservation.Ref, tally *worker.Tally) {
	inputs := h.readWithOrders(ctx, refs, h.Scopes.Check, tally)
	for i := range inputs {
		inputs[i].SaleIsFull = true
	}

	// The consumer's answers belong to the other parts.
	cases, _ := worker.Split(h.actor().decide(inputs), func(c *worker.Case) bool {
		return c.RejectsForQuota() || c.Input.Orders.State == reservation.OrderFenced
	})
	h.actor().act(ctx, cases, tally)
	h.keepOpen(h.read(ctx, refsOfCases(cases), tally)) // to stop following the released ones
}

const (
	// answerPatience is how long the consumer gets to answer. A version that gets an order as often is never counted.
	answerPatience = time.Second

	// A count reads all orders of a SKU. These limits bound that cost while a consumer is slow or down.
	recountAfter  = 2 * time.Second
	countsAtOnce  = 32
	restPerCount  = 9 // times the duration of the last counts
	maxCountsRest = 10 * time.Second
)

// orderCounts decides which versions have their orders counted. The zero value is ready.
type orderCounts struct {
	countedAt map[reservation.VersionID]time.Time
	restUntil time.Time
}

// due returns the versions to count now, longest overdue first. So a reservation that blocks an orderly consumer
// precedes those that are queued behind it, and no version is left out for long.
func (c *orderCounts) due(waiting map[reservation.VersionID]*unansweredRefs) []reservation.VersionID {
	now := time.Now()
	maps.DeleteFunc(c.countedAt, func(v reservation.VersionID, _ time.Time) bool { return waiting[v] == nil })

	if now.Before(c.restUntil) {
		return nil
	}

	dueAt := map[reservation.VersionID]time.Time{}

	for version, w := range waiting {
		if countedAt, counted := c.countedAt[version]; !counted {
			dueAt[version] = w.since
		} else if at := countedAt.Add(recountAfter); !at.After(now) {
			dueAt[version] = at
		}
	}

	due := slices.SortedFunc(maps.Keys(dueAt), func(a, b reservation.VersionID) int {
		return cmp.Or(dueAt[a].Compare(dueAt[b]), compareScopes(a.Scope(0), b.Scope(0)))
	})

	return due[:min(len(due), countsAtOnce)]
}

func (c *orderCounts) note(versions []reservation.VersionID, began time.Time) {
	if c.countedAt == nil {
		c.countedAt = map[reservation.VersionID]time.Time{}
	}

	for _, version := range versions {
		c.countedAt[version] = began
	}

	c.restUntil = time.Now().Add(min(restPerCount*time.Since(began), maxCountsRest))
}
