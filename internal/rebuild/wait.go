package rebuild

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

const (
	defaultPatience = 2 * time.Minute
	pollEvery       = 500 * time.Millisecond
	// recentClaims bounds the claims that one poll reads. The newest come first.
	recentClaims = 50_000
)

// awaitConsumer waits until the queued buyers have their orders, so that no new buyer takes their units. This is no
// proof: retries, dead letters, POP and proxies can deliver later. Such an order is repaired as after a failover.
func (r *run) awaitConsumer(ctx context.Context) error {
	if len(r.plan.lost()) == 0 { // an earlier attempt has waited, and created the keys
		return nil
	}
	r.report(Wait, texts.Text{})
	patience := cmp.Or(r.Patience, defaultPatience)
	if deadline, limited := ctx.Deadline(); limited {
		patience = min(patience, time.Until(deadline)/2)
	}
	until := time.Now().Add(patience)
	lostBy, err := r.lostBy(ctx)
	if err != nil {
		return err
	}
	if err := r.awaitBacklog(ctx, lostBy, until); err != nil {
		return err
	}
	r.report(Wait, texts.Say("rebuild.settling", "settle", r.Config.Fencer.Settle))
	for pause := r.Config.Fencer.Settle; ; pause = pollEvery {
		if err := sleep(ctx, pause); err != nil {
			return err
		}
		if claimed, err := r.claimedLately(ctx); err != nil || !claimed {
			return err
		}
		if time.Now().After(until) {
			return &RefusedError{texts.Say("rebuild.still_ordering", "redis", r.plan.Redis)}
		}
	}
}

// awaitBacklog ignores messages that were sent after the loss, because other sales may share the topic.
func (r *run) awaitBacklog(ctx context.Context, lostBy, until time.Time) error {
	for {
		switch g := r.Consumers.Backlog(ctx, r.plan.ActivityID); {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case g.Unread != "" && !g.Absent: // the lag of a group that has never connected is the whole topic
			return &RefusedError{texts.Say("rebuild.queue_unreadable", "cause", texts.Named(texts.Cause(g.Unread), g.Unread))}
		case g.Lag == 0 || g.OldestMS > lostBy.UnixMilli():
			return nil
		case time.Now().After(until):
			return &RefusedError{texts.Say("rebuild.backlog", "n", g.Lag, "group", g.Name)}
		default:
			r.report(Wait, texts.Say("rebuild.queued", "n", g.Lag))
		}
		if err := sleep(ctx, pollEvery); err != nil {
			return err
		}
	}
}

// claimedLately reports whether the consumer has decided a reservation of a lost bucket within fencer.settle.
func (r *run) claimedLately(ctx context.Context) (bool, error) {
	claims, err := r.Postgres.RecentClaims(ctx, r.plan.ActivityID, r.Config.Fencer.Settle, recentClaims)
	if err != nil {
		return false, err
	}
	bySKU := map[string][]*Version{}
	for _, v := range r.plan.with(Planned) {
		bySKU[v.SKUID] = append(bySKU[v.SKUID], v)
	}
	var ids []string
	for _, c := range claims {
		if c.SKUID == "" || mayBeLost(bySKU[c.SKUID], reservation.Order{Version: c.Version, Bucket: c.Bucket}) {
			ids = append(ids, c.ID)
		}
	}
	for page := range slices.Chunk(ids, pageSize) { // the order tells what its claim omits
		records, err := r.Postgres.Records(ctx, page)
		if err != nil {
			return false, err
		}
		for _, record := range records {
			if o := claimedFor(record); o.ActivityID == r.plan.ActivityID && mayBeLost(bySKU[o.SKUID], o) {
				return true, nil
			}
		}
	}
	return false, nil
}

// claimedFor is [purchaseOf] for rejections too.
func claimedFor(record reservation.Record) reservation.Order {
	o, _, ordered := purchaseOf(record)
	if c := record.Claim; !ordered && c != nil {
		return reservation.Order{ActivityID: c.ActivityID, SKUID: c.SKUID, Version: c.Version, Bucket: c.Bucket}
	}
	return o
}

// mayBeLost reports whether an order may belong to a lost bucket of its SKU's versions.
func mayBeLost(versions []*Version, o reservation.Order) bool {
	return slices.ContainsFunc(versions, func(v *Version) bool {
		bucket := o.Bucket
		if bucket < 0 && o.UserID != "" {
			bucket = reservation.BucketOf(v.ActivityID, v.SKUID, o.UserID, v.buckets[0].Buckets)
		}
		return knownOr(o.Version, v.Version) == v.Version &&
			slices.ContainsFunc(v.lost, func(s reservation.Scope) bool { return knownOr(bucket, s.Bucket) == s.Bucket })
	})
}

// lostBy returns a time at which all lost buckets had stopped selling: when the last of their tasks was opened.
func (r *run) lostBy(ctx context.Context) (time.Time, error) {
	tasks, err := r.tasks(ctx, r.plan.ActivityID)
	if err != nil {
		return time.Time{}, err
	}
	var latest pgstore.Task
	for _, v := range r.plan.with(Planned) {
		for _, scope := range v.unclosed() {
			switch t, open := tasks[scope.Tag()]; {
			case !open:
				return r.Postgres.ServerTime(ctx)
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
