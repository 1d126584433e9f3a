package reservation

import (
	"hash/fnv"
)

// Bucket is what the registry knows of one bucket of a [Version].
type Bucket struct {
	ID        int64
	Initial   int64 // as registered; transfers change the number in Redis only
	Confirmed bool  // it was seen in Redis, so missing keys are a loss
	// Expired means that its retention is over, or nearly, by PostgreSQL's clock.
	// It counts as over only once its Redis node agrees.
	Expired     bool
	RetentionMS int64  // when its retention ends
	State       string // ScopePrepared, ScopeActive, ScopePaused or ScopeClosed
	Held        bool   // a person holds it, so no worker changes it
	Supplied    int64  // units added minus units withdrawn
}

// The states of a scope, in Redis and in the registry.
const (
	ScopePrepared = "PREPARED"
	ScopeActive   = "ACTIVE"
	ScopePaused   = "PAUSED"
	ScopeClosed   = "CLOSED" // final
)

// BucketOf is the bucket that a user keeps for a whole activity version:
// FNV-1a-64(activity ␀ sku ␀ user) mod buckets, and 0 when buckets ≤ 1.
func BucketOf(activityID, skuID, userID string, buckets int64) int64 {
	if buckets <= 1 {
		return 0
	}
	h := fnv.New64a()
	_, _ = h.Write([]byte(activityID + "\x00" + skuID + "\x00" + userID))
	return int64(h.Sum64() % uint64(buckets)) //nolint:gosec // below buckets, an int64
}

// Allocation is the initial stock of each bucket: total/buckets, the first
// total mod buckets get one more.
func Allocation(total, buckets int64) []int64 {
	if buckets < 1 {
		buckets = 1
	}
	out := make([]int64, buckets)
	for i := range out {
		out[i] = total / buckets
		if int64(i) < total%buckets {
			out[i]++
		}
	}
	return out
}
