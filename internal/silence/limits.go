package silence

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/reservation"
)

// alwaysAllowed reports whether so many reservations can exceed neither a bucket's limit nor the activity's share.
func (a *activity) alwaysAllowed(n int) bool {
	return int64(n) <= a.limit.Min || a.limit.Percent >= 100
}

// overLimit returns the buckets to halt if these reservations are silent: all, if they exceed the activity's share.
func (a *activity) overLimit(ctx context.Context, silent buckets) ([]reservation.Scope, error) {
	if a.alwaysAllowed(silent.count()) {
		return nil, nil
	}
	oldestMS := int64(math.MaxInt64)
	for _, all := range silent {
		for _, u := range all {
			oldestMS = min(oldestMS, u.ReservedAtMS)
		}
	}
	if exceeded, err := a.exceedsShare(ctx, silent.count(), oldestMS); exceeded || err != nil {
		return a.scopes, err
	}
	large := slices.DeleteFunc(slices.Clone(a.scopes), func(s reservation.Scope) bool { return a.alwaysAllowed(len(silent[s])) })
	if len(large) == 0 {
		return nil, nil
	}
	fenced, err := a.Postgres.DaemonFences(ctx, large, a.limit.Window)
	return slices.DeleteFunc(large, func(s reservation.Scope) bool {
		return peakExpiries(silent[s], a.stock[s].TimeMS, a.limit.Window) <= a.limit.Allows(a.stock[s].Reserved, fenced[s])
	}), err
}

// peakExpiries is the largest number of the reservations that fall due within one window. Expired ones are due now.
func peakExpiries(all []pass.Unanswered, nowMS int64, window time.Duration) int64 {
	due := make([]int64, len(all))
	for i, u := range all {
		due[i] = max(u.ExpiresAtMS, nowMS)
	}
	slices.Sort(due)
	peak := 0
	for first, atMS := range due {
		end, _ := slices.BinarySearch(due, atMS+window.Milliseconds())
		peak = max(peak, end-first)
	}
	return int64(peak)
}

// exceedsShare reports whether n is more than the allowed share of the activity's reservations since that time.
//
// Redis has no index of decided reservations, so they are found through their claims. Only the hash tells when one was
// made: a consumer with a backlog claims reservations that are much older. The count stops once it has found enough.
func (a *activity) exceedsShare(ctx context.Context, n int, sinceMS int64) (bool, error) {
	enough := int(math.Ceil(float64(n) * 100 / max(a.limit.Percent, 50)))
	var ever, nowMS int64
	for _, snapshot := range a.stock {
		ever += snapshot.Purchases()
		nowMS = max(nowMS, snapshot.TimeMS)
	}
	if ever < int64(enough) {
		return true, nil
	}
	found := a.unanswered.where(func(_ reservation.Scope, u pass.Unanswered) bool { return u.ReservedAtMS >= sinceMS }).count()
	met := map[string]bool{}
	for _, id := range a.unanswered.ids() { // some may have been claimed since
		met[id] = true
	}
	period := time.Duration(nowMS-sinceMS)*time.Millisecond + readingLag
	for limit := enough; found < enough; limit *= 4 {
		claims, err := a.Postgres.RecentClaims(ctx, a.id, period, limit)
		if err != nil {
			return false, err
		}
		exhausted := len(claims) < limit
		claims = slices.DeleteFunc(claims, func(c pgstore.RecentClaim) bool { return met[c.ID] })
		reservedAt, err := a.reservationTimes(ctx, claims)
		if err != nil {
			return false, err
		}
		for _, c := range claims {
			met[c.ID] = true
			if atMS, known := reservedAt[c.ID]; !known || atMS >= sinceMS {
				found++
			}
		}
		if exhausted {
			break
		}
	}
	return found < enough, nil
}

const (
	readingLag = 10 * time.Second // allows for the time between reading Redis's clock and asking PostgreSQL
	hashBatch  = 500
)

// reservationTimes reads when the claims' reservations were made. It omits those that name no SKU, or whose hash is gone.
func (a *activity) reservationTimes(ctx context.Context, claims []pgstore.RecentClaim) (map[string]int64, error) {
	bySKU := map[string][]reservation.Scope{}
	for _, s := range a.scopes {
		bySKU[s.SKUID] = append(bySKU[s.SKUID], s)
	}
	var refs []reservation.Ref
	for _, c := range claims {
		for _, s := range bySKU[c.SKUID] {
			if (c.Version < 0 || c.Version == s.Version) && (c.Bucket < 0 || c.Bucket == s.Bucket) {
				refs = append(refs, reservation.Ref{Scope: s, ID: c.ID})
			}
		}
	}
	times := make(map[string]int64, len(claims))
	for batch := range slices.Chunk(refs, hashBatch) {
		for _, reply := range a.Redis.Members(ctx, batch) {
			if reply.Err != nil && !redisstore.Damaged(reply.Err) {
				return nil, reply.Err
			}
			if atMS := reply.Reservation.ReservedAtMS; atMS > 0 {
				times[reply.ID] = atMS
			}
		}
	}
	return times, nil
}
