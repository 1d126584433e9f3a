package daemon

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// auditLimit is how long a pass waits for its audit entries. Sends must go on while PostgreSQL is down.
const auditLimit = 2 * time.Second

// recordPass counts a pass in the metrics, and audits its resends and releases.
func (d *Daemon) recordPass(ctx context.Context, tally *worker.Tally) {
	d.Monitor.Decided(tally)
	d.audit(ctx, d.auditQueue.due(tally.Recovered, time.Now()))
}

// flushAudit writes the entries that are not due yet, since no further pass may follow.
func (d *Daemon) flushAudit(ctx context.Context) { d.audit(ctx, d.auditQueue.drain()) }

// audit writes the entries even if ctx was cancelled.
func (d *Daemon) audit(ctx context.Context, recovered map[worker.Recovery]int) {
	if len(recovered) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), auditLimit)
	defer cancel()
	if err := d.Postgres.AuditRecoveries(ctx, actor, recovered); err != nil {
		d.log.WarnContext(ctx, "resends or releases succeeded, but are missing from the audit trail", "error", err)
	}
}

// declinedAuditInterval separates a bucket's audit entries for buyers whom the shop has declined.
const declinedAuditInterval = 15 * time.Minute

// auditQueue sums the releases that the shop asked for. A healthy sale has them in every pass, and the audit trail is
// never purged. Its zero value is ready, and it is safe for concurrent use.
type auditQueue struct {
	mu      sync.Mutex
	buckets map[reservation.Scope]*queuedReleases
}

type queuedReleases struct {
	dueAt  time.Time
	counts map[worker.Recovery]int
}

// due takes the recoveries of a pass, and returns those to audit now. A bucket's first ones are due at once.
func (q *auditQueue) due(recovered map[worker.Recovery]int, now time.Time) map[worker.Recovery]int {
	q.mu.Lock()
	defer q.mu.Unlock()
	due := map[worker.Recovery]int{}
	for r, n := range recovered {
		if r.Declined {
			q.of(r.Scope).counts[r] += n
		} else {
			due[r] = n
		}
	}
	for scope, b := range q.buckets {
		switch {
		case now.Before(b.dueAt):
		case len(b.counts) == 0:
			delete(q.buckets, scope)
		default:
			maps.Copy(due, b.counts)
			clear(b.counts)
			b.dueAt = now.Add(declinedAuditInterval)
		}
	}
	return due
}

// of returns a bucket's queue. The caller holds the lock.
func (q *auditQueue) of(scope reservation.Scope) *queuedReleases {
	if q.buckets == nil {
		q.buckets = map[reservation.Scope]*queuedReleases{}
	}
	if q.buckets[scope] == nil {
		q.buckets[scope] = &queuedReleases{counts: map[worker.Recovery]int{}}
	}
	return q.buckets[scope]
}

// drain empties the queue.
func (q *auditQueue) drain() map[worker.Recovery]int {
	q.mu.Lock()
	defer q.mu.Unlock()
	all := map[worker.Recovery]int{}
	for _, b := range q.buckets {
		maps.Copy(all, b.counts)
	}
	clear(q.buckets)
	return all
}
