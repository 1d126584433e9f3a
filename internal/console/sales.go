package console

import (
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/view"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// versionRow is one version of one SKU, over its buckets.
type versionRow struct {
	ActivityID, SKUID string
	Version           int64
	Verdict           string // of the last comparison that covers it; empty: it was not compared
	State             string // of all buckets, or "mixed"
	Held              bool
	Buckets           []bucketRow
	Available         int64
	Reserved          int64
	Initial           int64
	Pending           int64
	PendingAge        float64 // seconds; of the oldest that is due
	Due               int64
	DueAge            float64
	Unread            int // buckets that are in none of the sums
	EndsAt            time.Time
}

// AtLeast marks a sum that lacks unreadable buckets.
func (v *versionRow) AtLeast(sum string) string {
	switch {
	case v.Unread == 0 || sum == "–":
		return sum
	case v.Unread == len(v.Buckets):
		return "–"
	default:
		return "≥ " + sum
	}
}

// Any reports whether a bucket is in that state.
func (v *versionRow) Any(state string) bool {
	return slices.ContainsFunc(v.Buckets, func(b bucketRow) bool { return b.Redis != nil && b.Redis.State == state })
}

// longWait is the wait from which somebody should look.
const longWait = 60 // seconds

// urgency sorts trouble first. It has few levels, so that rows keep their places between refreshes.
func (v *versionRow) urgency() int {
	return slices.Index([]bool{
		v.Unread > 0, v.Verdict == string(reconcile.VerdictDrift), v.Verdict == string(reconcile.VerdictIncomplete),
		max(v.PendingAge, v.DueAge) > longWait, v.Held || v.State == stateMixed, true,
	}, true)
}

// stateMixed is the state of a version whose buckets have different ones.
const stateMixed = "mixed"

// bucketRow is one bucket with its live numbers.
type bucketRow struct {
	view.LiveScope

	PendingAge float64
	Due        int64
	DueAge     float64
}

// live reads the live numbers of scopes, by version, and what of them could not be
// read.
func (c *Console) live(ctx context.Context, registered []pgstore.RegisteredScope) (rows []versionRow, problems []unread) {
	scopes := pgstore.ScopesOf(registered)
	snapshots, backlogs := c.Daemon.Redis.Snapshots(ctx, scopes), c.Daemon.Redis.Backlogs(ctx, scopes)
	for i, s := range registered {
		bucket := bucketRow{LiveScope: view.OfLiveScope(s, snapshots[i])}
		bucket.waits(backlogs[i])
		if bucket.Error != "" {
			problems = append(problems, unread{Source: reconcile.SourceRedis, Scope: s.Scope.Tag(), Reason: bucket.Error})
		}
		if n := len(rows); n == 0 || !rows[n-1].is(s.Scope) {
			rows = append(rows, versionRow{ActivityID: s.Scope.ActivityID, SKUID: s.Scope.SKUID, Version: s.Scope.Version, EndsAt: s.EndsAt})
		}
		rows[len(rows)-1].add(bucket)
	}
	return rows, byReason(problems)
}

// urgency is that of [versionRow.urgency], among the buckets of a version.
func (b *bucketRow) urgency() int {
	return slices.Index([]bool{b.Redis == nil, max(b.PendingAge, b.DueAge) > longWait, b.Hold != nil, true}, true)
}

func (b *bucketRow) waits(backlog redisstore.Backlog) {
	if backlog.Err != nil {
		b.Redis, b.Error = nil, "unreadable: "+backlog.Err.Error()
		return
	}
	b.PendingAge, b.Due, b.DueAge = backlog.PendingAge.Seconds(), backlog.ExpiryDue, backlog.ExpiryAge.Seconds()
}

func (v *versionRow) is(s reservation.Scope) bool {
	return v.ActivityID == s.ActivityID && v.SKUID == s.SKUID && v.Version == s.Version
}

func (v *versionRow) add(b bucketRow) {
	v.Buckets = append(v.Buckets, b)
	v.Held = v.Held || b.Hold != nil
	if b.Redis == nil {
		v.Unread++
		return
	}
	if v.State == "" {
		v.State = b.Redis.State
	} else if v.State != b.Redis.State {
		v.State = stateMixed
	}
	v.Initial += b.Redis.Initial
	v.Available += b.Redis.Available
	v.Reserved += b.Redis.Reserved
	v.Pending += b.Redis.SendPending
	v.Due += b.Due
	v.PendingAge, v.DueAge = max(v.PendingAge, b.PendingAge), max(v.DueAge, b.DueAge)
}
