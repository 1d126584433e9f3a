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

const (
	// relistWait is the wait between two full listings for each id: a second for 1,000 ids, and 100 seconds for 100,000.
	relistWait = time.Millisecond

	// These keep a round trip within about a millisecond of Redis's time.
	idsAtOnce    = 512
	scopesAtOnce = 64
)

// indexLister lists the ids in reservation_expiry, and reads no hashes.
//
// A new reservation usually expires last, so it is enough to read each index from where the last listing ended. A full
// listing also finds those with a shorter lifetime, and shows which have left.
type indexLister struct {
	ends       map[reservation.Scope]worker.Cursor
	relistedAt time.Time
}

// A listing is what one call has found.
type listing struct {
	refs   []reservation.Ref
	nowMS  map[reservation.Scope]int64
	full   bool // it has every member that is not due, except those of unread
	unread map[reservation.Scope]bool
}

// Skips is part of [worker.Skipper]. It collects every id, and skips its hash.
func (l *listing) Skips(member reservation.Ref) bool {
	l.refs = append(l.refs, member)
	return true
}

// next lists the new ids, or all if a full listing is due. The number of known ids sets how often that is.
func (l *indexLister) next(ctx context.Context, pager worker.Pager, occupied map[reservation.Scope]error, known int, tally *worker.Tally) listing {
	found := listing{
		nowMS: map[reservation.Scope]int64{}, unread: map[reservation.Scope]bool{},
		full: time.Since(l.relistedAt) >= time.Duration(known)*relistWait,
	}
	if found.full {
		l.ends = map[reservation.Scope]worker.Cursor{}
		l.relistedAt = time.Now()
	}

	var open []worker.PageRequest

	for _, scope := range slices.SortedFunc(maps.Keys(occupied), compareScopes) {
		if err := occupied[scope]; err != nil {
			found.unread[scope] = true
			tally.Failed(err)

			continue
		}

		after := l.ends[scope]
		after.Member = "" // more members may have got the last score
		open = append(open, worker.PageRequest{Scope: scope, Index: reservation.ReservationExpiry, After: after, All: true, Skip: &found})
	}

	for len(open) > 0 {
		n := min(len(open), scopesAtOnce)
		open = append(open[n:], l.readPages(ctx, pager, open[:n], &found, tally)...)
	}

	return found
}

// readPages returns the requests for the pages that follow.
func (l *indexLister) readPages(ctx context.Context, pager worker.Pager, requests []worker.PageRequest, found *listing, tally *worker.Tally) (more []worker.PageRequest) {
	for i := range requests {
		requests[i].Limit = idsAtOnce / len(requests)
	}

	for i, reply := range pager.Pages(ctx, requests) {
		if reply.Err != nil {
			found.unread[reply.Scope] = true
			tally.Unread(reply.Scope, reply.Err, reply.Damaged)

			continue
		}

		if now := float64(reply.NowMS); reply.Next.Score < now { // what is due belongs to the fencer
			reply.Next = worker.Cursor{Score: now, Started: true}
		}

		found.nowMS[reply.Scope] = reply.NowMS
		l.ends[reply.Scope] = reply.Next

		if !reply.End {
			requests[i].After = reply.Next
			more = append(more, requests[i])
		}
	}

	return more
}

func compareScopes(a, b reservation.Scope) int {
	return cmp.Or(cmp.Compare(a.ActivityID, b.ActivityID), cmp.Compare(a.SKUID, b.SKUID), cmp.Compare(a.Version, b.Version), cmp.Compare(a.Bucket, b.Bucket))
}
