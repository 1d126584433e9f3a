package rebuild

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/purchase"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

const (
	defaultPatience = 2 * time.Minute
	pollEvery       = 500 * time.Millisecond
	// recentClaims bounds the claims that one poll reads. The newest come first.
	recentClaims = 50_000
)

// A wait lasts until an activity's queued buyers have their orders, so that no new buyer takes their units. This is no
// proof: retries, dead letters, POP and proxies can deliver later. Such an order is repaired as after a failover.
type wait struct {
	*Rebuilder

	plan          *Plan
	lostBy, until time.Time
	drainedAt     time.Time // when the backlog was first seen gone
	settling      bool      // fencer.settle has not passed since then
	ignoredLag    int64
}

// newWait is nil if an earlier attempt has waited, and created the keys.
func (b *Rebuilder) newWait(ctx context.Context, plan *Plan) (*wait, error) {
	if len(plan.lost()) == 0 {
		return nil, nil
	}
	patience := cmp.Or(b.Patience, defaultPatience)
	if deadline, limited := ctx.Deadline(); limited {
		patience = min(patience, time.Until(deadline)/2)
	}
	w := &wait{Rebuilder: b, plan: plan, until: time.Now().Add(patience)}
	var err error
	if w.lostBy, err = w.lossTime(ctx); err != nil {
		return nil, err
	}
	if _, err := b.quietBuckets(ctx, plan.ActivityID); err != nil { // so that closed buckets settle during this wait
		return nil, err
	}
	return w, nil
}

// covers reports whether the plan's lost buckets were already lost, and have not been rebuilt, since the wait began.
func (w *wait) covers(plan *Plan) bool {
	return !slices.ContainsFunc(plan.with(Planned), func(v *Version) bool {
		before := w.plan.version(v.VersionID)
		return before == nil || before.Outcome != Planned || !slices.Equal(before.lost, v.lost) || !slices.EqualFunc(before.buckets, v.buckets, pgstore.RegisteredScope.Same)
	})
}

// awaitConsumer continues the wait that [Rebuilder.InTurn] has begun, but reads the backlog and the claims again.
func (r *run) awaitConsumer(ctx context.Context) (err error) {
	w := r.begun
	if w == nil || !w.covers(r.plan) {
		if w, err = r.newWait(ctx, r.plan); w == nil {
			return err
		}
	}
	r.report(Wait, texts.Text{})
	w.plan = r.plan
	for {
		pause, err := w.poll(ctx)
		if err != nil || pause == 0 {
			r.ignoredLag = w.ignoredLag
			return err
		}
		if err := sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// poll returns the pause before the next poll, or 0 if the wait is over.
func (w *wait) poll(ctx context.Context) (time.Duration, error) {
	settle := w.config.Fencer.Settle
	if left := settle - time.Since(w.drainedAt); left > 0 {
		return left, nil
	}
	w.settling = false
	if drained, err := w.drained(ctx); !drained {
		w.drainedAt = time.Time{}
		return pollEvery, err
	}
	if w.drainedAt.IsZero() && settle > 0 {
		w.drainedAt, w.settling = time.Now(), true
		w.report(Wait, texts.Say("rebuild.settling", "settle", settle))
		return settle, nil
	}
	if claimed, err := w.claimedLately(ctx); err != nil || !claimed {
		return 0, err
	}
	if time.Now().After(w.until) {
		return 0, &RefusedError{texts.Say("rebuild.still_ordering", "redis", w.plan.Redis)}
	}
	return pollEvery, nil
}

// drained ignores messages that were sent after the loss, because other sales may share the topic.
func (w *wait) drained(ctx context.Context) (bool, error) {
	switch g := w.consumers.Backlog(ctx, w.plan.ActivityID); {
	case ctx.Err() != nil:
		return false, context.Cause(ctx)
	case unreadable(g):
		return false, &RefusedError{texts.Say("rebuild.queue_unreadable", "cause", texts.Named(texts.Cause(g.Unread), g.Unread))}
	case hasPassed(g, w.lostBy):
		return true, nil
	case w.IgnoreBacklog:
		w.ignoredLag = g.Lag
		return true, nil
	case time.Now().After(w.until):
		command := Overrides{IgnoreBacklog: true, DiscardKeys: w.DiscardKeys}.command(w.plan.ActivityID)
		return false, &RefusedError{texts.Say("rebuild.backlog", "n", g.Lag, "group", g.Name, "command", command)}
	default:
		w.report(Wait, texts.Say("rebuild.queued", "n", g.Lag))
		return false, nil
	}
}

// unreadable excludes a group that has never connected: its lag is the whole topic.
func unreadable(g worker.Group) bool { return g.Unread != "" && !g.Absent }

// hasPassed reports whether the group has passed all messages that were stored by the given time.
func hasPassed(g worker.Group, t time.Time) bool { return g.Lag == 0 || g.OldestMS > t.UnixMilli() }

// claimedLately reports whether the consumer has decided a reservation of a lost bucket within fencer.settle.
func (w *wait) claimedLately(ctx context.Context) (bool, error) {
	claims, err := w.postgres.RecentClaims(ctx, w.plan.ActivityID, w.config.Fencer.Settle, recentClaims)
	if err != nil {
		return false, err
	}
	bySKU := map[string][]*Version{}
	for _, v := range w.plan.with(Planned) {
		bySKU[v.SKUID] = append(bySKU[v.SKUID], v)
	}
	var ids []string
	for _, c := range claims {
		if c.SKUID == "" || mayBeLost(bySKU[c.SKUID], reservation.Order{Version: c.Version, Bucket: c.Bucket}) {
			ids = append(ids, c.ID)
		}
	}
	for page := range slices.Chunk(ids, pageSize) { // the order tells what its claim omits
		records, err := w.postgres.Records(ctx, page)
		if err != nil {
			return false, err
		}
		for _, record := range records {
			if o := purchase.Of(record); o.ActivityID == w.plan.ActivityID && mayBeLost(bySKU[o.SKUID], o) {
				return true, nil
			}
		}
	}
	return false, nil
}

// mayBeLost reports whether an order may belong to a lost bucket of its SKU's versions.
func mayBeLost(versions []*Version, o reservation.Order) bool {
	return slices.ContainsFunc(versions, func(v *Version) bool {
		bucket := o.Bucket
		if bucket < 0 && o.UserID != "" {
			bucket = reservation.BucketOf(v.ActivityID, v.SKUID, o.UserID, v.buckets[0].Buckets)
		}
		return purchase.KnownOr(o.Version, v.Version) == v.Version &&
			slices.ContainsFunc(v.lost, func(s reservation.Scope) bool { return purchase.KnownOr(bucket, s.Bucket) == s.Bucket })
	})
}

// lossTime returns a time at which all lost buckets had stopped selling: when the last of their tasks was opened.
func (w *wait) lossTime(ctx context.Context) (time.Time, error) {
	tasks, err := w.tasks(ctx, w.plan.ActivityID)
	if err != nil {
		return time.Time{}, err
	}
	var latest pgstore.Task
	for _, v := range w.plan.with(Planned) {
		for _, scope := range v.unclosed() {
			switch t, open := tasks[scope.Tag()]; {
			case !open:
				return w.postgres.ServerTime(ctx)
			case t.FirstSeenAt.After(latest.FirstSeenAt):
				latest = t
			}
		}
	}
	return latest.FirstSeenAt, nil
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}
