package reservation

import (
	"fmt"
	"hash/fnv"
	"regexp"
	"strconv"
	"time"
)

// MaxNumber is the exclusive limit of every number in Redis: Lua's doubles are exact below 2^53.
const MaxNumber = int64(1) << 53

// Scope is one stock bucket. It has its own stock counter and hash tag, and so lives in one Redis
// slot.
type Scope struct {
	ActivityID string
	SKUID      string
	Version    int64
	Bucket     int64
}

// Validate reports the first part of the scope that the contract refuses.
func (s Scope) Validate() error {
	if err := ValidateSaleID(s.ActivityID); err != nil {
		return fmt.Errorf("activity_id: %w", err)
	}
	if err := ValidateSaleID(s.SKUID); err != nil {
		return fmt.Errorf("sku_id: %w", err)
	}
	if s.Version < 0 || s.Version >= MaxNumber {
		return fmt.Errorf("activity_version: %d is not in [0, 2^53)", s.Version)
	}
	if s.Bucket < 0 || s.Bucket >= MaxNumber {
		return fmt.Errorf("bucket_id: %d is not in [0, 2^53)", s.Bucket)
	}
	return nil
}

// Tag is the scope's hash tag without braces: a:…:s:…:v:…:b:….
func (s Scope) Tag() string {
	return "a:" + s.ActivityID + ":s:" + s.SKUID +
		":v:" + strconv.FormatInt(s.Version, 10) + ":b:" + strconv.FormatInt(s.Bucket, 10)
}

// String is the tag: scopes are named in logs, tasks and tables by it.
func (s Scope) String() string { return s.Tag() }

var tagPattern = regexp.MustCompile(`^a:([A-Za-z0-9_.-]{1,128}):s:([A-Za-z0-9_.-]{1,128}):v:(0|[1-9][0-9]{0,15}):b:(0|[1-9][0-9]{0,15})$`)

// ParseTag is the inverse of [Scope.Tag].
func ParseTag(tag string) (Scope, error) {
	m := tagPattern.FindStringSubmatch(tag)
	if m == nil {
		return Scope{}, fmt.Errorf("%q is not a scope: want a:<activity>:s:<sku>:v:<version>:b:<bucket>", tag)
	}
	s := Scope{ActivityID: m[1], SKUID: m[2]}
	// The pattern admits at most 16 digits, which always fit an int64.
	s.Version, _ = strconv.ParseInt(m[3], 10, 64)
	s.Bucket, _ = strconv.ParseInt(m[4], 10, 64)
	if err := s.Validate(); err != nil {
		return Scope{}, fmt.Errorf("scope %q: %w", tag, err)
	}
	return s, nil
}

// VersionID names one activity version of one SKU. Its buckets are the scopes.
type VersionID struct {
	ActivityID string
	SKUID      string
	Version    int64
}

// VersionID returns the version that the scope is a bucket of.
func (s Scope) VersionID() VersionID { return VersionID{s.ActivityID, s.SKUID, s.Version} }

// Scope returns one bucket of the version.
func (v VersionID) Scope(bucket int64) Scope { return Scope{v.ActivityID, v.SKUID, v.Version, bucket} }

// String returns the part that the tags of the version's scopes share: a:…:s:…:v:….
func (v VersionID) String() string {
	return "a:" + v.ActivityID + ":s:" + v.SKUID + ":v:" + strconv.FormatInt(v.Version, 10)
}

// Version is a version as it was registered. None of its values ever changes.
type Version struct {
	VersionID
	Total          int64 // units over all buckets
	Buckets        int64
	StartsAt       time.Time
	EndsAt         time.Time
	RetentionUntil time.Time // when its keys expire, by the clocks of their Redis nodes
}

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
	Held        bool   // an operator holds it, so no worker changes it
	Supplied    int64  // units added minus units withdrawn
	Rebuilding  bool   // Redis had lost it, and its rebuild is unfinished
	Drained     bool   // it is closed or has ended, none of its buyers can still get an order, and it is not being rebuilt
}

// NeedsKeys reports whether the loss of the bucket's keys calls for a rebuild.
func (b Bucket) NeedsKeys() bool { return b.State != ScopeClosed && !b.Drained }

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

// Selection chooses scopes. A field that is not set matches every scope.
type Selection struct {
	ActivityID string
	SKUID      string
	Version    *int64
	Bucket     *int64
}

// Selection chooses this scope alone.
func (s Scope) Selection() Selection { return Selection{s.ActivityID, s.SKUID, &s.Version, &s.Bucket} }

// Selection chooses all buckets of the version.
func (v VersionID) Selection() Selection { return Selection{v.ActivityID, v.SKUID, &v.Version, nil} }

// All reports whether no field is set.
func (f Selection) All() bool { return f == Selection{} }

// Matches reports whether the scope is chosen.
func (f Selection) Matches(s Scope) bool {
	return (f.ActivityID == "" || f.ActivityID == s.ActivityID) &&
		(f.SKUID == "" || f.SKUID == s.SKUID) &&
		(f.Version == nil || *f.Version == s.Version) &&
		(f.Bucket == nil || *f.Bucket == s.Bucket)
}
