package daemon

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/worker"
)

const (
	auditLimit = 2 * time.Second // for one write, so that a stop does not hang while PostgreSQL is down
	auditPoll  = time.Second     // how often the queue is checked for batches that have become due

	// The audit trail is never purged, so recoveries are summed for these intervals.
	recoveryAuditInterval = 10 * time.Second
	declinedAuditInterval = 15 * time.Minute // a healthy sale has declined buyers in every pass
)

// recordPass counts a pass in the metrics, and queues its resends and releases for the audit trail.
// Releases in a full sale also ask for [RepairFullSales].
func (d *Daemon) recordPass(tally *worker.Tally) {
	d.Monitor.Decided(tally)
	if len(tally.Recovered) == 0 {
		return
	}
	d.fullSales.add(tally.Recovered)
	d.auditQueue.add(tally.Recovered, time.Now())
	select {
	case d.auditQueued <- struct{}{}:
	default:
	}
}

// writeAudit writes the queued entries as they become due, until ctx ends. No pass waits for it.
func (d *Daemon) writeAudit(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-d.auditQueued:
		case <-time.After(auditPoll):
		}
		d.auditDue(ctx)
	}
}

func (d *Daemon) auditDue(ctx context.Context) { d.audit(ctx, d.auditQueue.due(time.Now())) }

// flushAudit also writes the entries that are not due yet, since no further pass may follow.
func (d *Daemon) flushAudit(ctx context.Context) { d.audit(ctx, d.auditQueue.drain()) }

// audit writes the entries even if ctx was cancelled.
func (d *Daemon) audit(ctx context.Context, recovered map[worker.Recovery]pgstore.Recoveries) {
	if len(recovered) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), auditLimit)
	defer cancel()
	if err := d.Postgres.AuditRecoveries(ctx, actor, recovered); err != nil {
		d.log.WarnContext(ctx, "resends or releases succeeded, but are missing from the audit trail", "error", err)
	}
}

// auditQueue sums resends and releases in batches: one for each bucket and cause, except that a bucket's declined
// buyers share one. Its zero value is ready, and it is safe for concurrent use.
type auditQueue struct {
	mu      sync.Mutex
	batches map[worker.Recovery]*auditBatch
}

type auditBatch struct {
	interval time.Duration
	dueAt    time.Time
	counts   map[worker.Recovery]pgstore.Recoveries
}

// add takes the recoveries of a pass that has ended at the given time.
func (q *auditQueue) add(recovered map[worker.Recovery]int, at time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.batches == nil {
		q.batches = map[worker.Recovery]*auditBatch{}
	}
	for r, n := range recovered {
		key, interval := r, recoveryAuditInterval
		if r.Declined {
			key, interval = worker.Recovery{Scope: r.Scope, Declined: true}, declinedAuditInterval
		}
		if q.batches[key] == nil {
			q.batches[key] = &auditBatch{interval: interval, counts: map[worker.Recovery]pgstore.Recoveries{}}
		}

		counts := q.batches[key].counts
		counts[r] = counts[r].Plus(pgstore.Recoveries{Count: n, First: at, Last: at})
	}
}

// due removes and returns the recoveries to audit now. A new batch is due at once, so that the trail shows when an
// incident began, even after a crash.
func (q *auditQueue) due(now time.Time) map[worker.Recovery]pgstore.Recoveries {
	q.mu.Lock()
	defer q.mu.Unlock()
	due := map[worker.Recovery]pgstore.Recoveries{}
	for key, b := range q.batches {
		switch {
		case now.Before(b.dueAt):
		case len(b.counts) == 0:
			delete(q.batches, key)
		default:
			maps.Copy(due, b.counts)
			clear(b.counts)
			b.dueAt = now.Add(b.interval)
		}
	}
	return due
}

// drain empties the queue.
func (q *auditQueue) drain() map[worker.Recovery]pgstore.Recoveries {
	q.mu.Lock()
	defer q.mu.Unlock()
	all := map[worker.Recovery]pgstore.Recoveries{}
	for _, b := range q.batches {
		maps.Copy(all, b.counts)
	}
	clear(q.batches)
	return all
}
