package reservation

import (
	"fmt"
	"slices"
	"time"
)

// Meta is what a bucket's hash meta says of its sale. What is missing or is no number is zero.
type Meta struct {
	State                         string
	StartsMS, EndsMS, RetentionMS int64
	Err                           error // it could not be read
}

// ImportedVersion is a version that the shop's own tool, its owner, has made, as the registry has it.
type ImportedVersion struct {
	VersionID
	StartsMS, EndsMS, RetentionMS int64
	Buckets                       []ImportedBucket
}

// ImportedBucket is a bucket of an [ImportedVersion].
type ImportedBucket struct {
	ID      int64
	State   string
	ByOwner bool // the state came from the owner, and not from one of the reconciler's commands
}

// Scopes are the version's buckets.
func (v ImportedVersion) Scopes() []Scope {
	scopes := make([]Scope, len(v.Buckets))
	for i, b := range v.Buckets {
		scopes[i] = v.Scope(b.ID)
	}
	return scopes
}

// OwnerChange is what the owner has changed in Redis.
type OwnerChange struct {
	State   string
	Buckets []int64 // those that take the state over
	// The times to take over, or 0 if they stay.
	StartsMS, EndsMS int64
	// Fault is the cause for which times cannot be taken over, and Why describes it.
	Fault, Why string
}

// The faults of an [OwnerChange].
const (
	CauseBucketsDisagree  = "buckets_disagree"
	CauseRetentionChanged = "retention_changed"
	CauseEndOutOfRange    = "end_out_of_range"
)

// Follow compares the version with the metas of its buckets. It takes over only what all buckets agree on, so that
// a failover of one node is not mistaken for the owner's will.
func (v ImportedVersion) Follow(metas []Meta, now time.Time) OwnerChange {
	var c OwnerChange
	if slices.ContainsFunc(metas, func(m Meta) bool { return m.Err != nil }) {
		return c
	}
	c.State = v.agreedState(metas)
	for i, b := range v.Buckets {
		if metas[i].State == c.State && b.follows(c.State) {
			c.Buckets = append(c.Buckets, b.ID)
		}
	}
	// A bucket that has lost its meta is another finding.
	present := slices.DeleteFunc(slices.Clone(metas), func(m Meta) bool { return m.State == "" || m.EndsMS == 0 || m.RetentionMS == 0 })
	if len(present) > 0 {
		v.followTimes(&c, present, now.UnixMilli())
	}
	return c
}

// agreedState leaves out the buckets that are closed or lost, and those that are as our own command left them.
func (v ImportedVersion) agreedState(metas []Meta) (state string) {
	for i, b := range v.Buckets {
		switch inRedis := metas[i].State; {
		case b.State == ScopeClosed, inRedis == "", !b.ByOwner && inRedis == b.State:
		case state != "" && inRedis != state:
			return ""
		default:
			state = inRedis
		}
	}
	return state
}

// follows reports whether the state can only be the owner's doing. A failover may undo our own pause or resume, but it
// cannot close a sale.
func (b ImportedBucket) follows(state string) bool {
	if b.State == ScopeClosed || b.State == state {
		return false
	}
	return state == ScopeClosed || b.ByOwner && (state == ScopeActive || state == ScopePaused)
}

func (v ImportedVersion) followTimes(c *OwnerChange, metas []Meta, nowMS int64) {
	m := metas[0]
	at := func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }
	if slices.ContainsFunc(metas, func(other Meta) bool { other.State = m.State; return other != m }) {
		c.Fault, c.Why = CauseBucketsDisagree, "the buckets of the version have different times in Redis"
		return
	}
	starts := m.StartsMS
	if v.StartsMS <= nowMS { // orders may have been made since, and the start helps to tell their version
		starts = min(starts, v.StartsMS)
	}
	switch {
	case m.EndsMS > v.RetentionMS:
		c.Fault, c.Why = CauseEndOutOfRange, fmt.Sprintf("the sale ends at %s in Redis, after its retention at %s", at(m.EndsMS), at(v.RetentionMS))
	case m.EndsMS <= starts && m.State != ScopeClosed:
		c.Fault, c.Why = CauseEndOutOfRange, fmt.Sprintf("the sale ends at %s in Redis, before it starts at %s", at(m.EndsMS), at(starts))
	case m.EndsMS > starts && (starts != v.StartsMS || m.EndsMS != v.EndsMS):
		c.StartsMS, c.EndsMS = starts, m.EndsMS
	}
	if m.RetentionMS != v.RetentionMS {
		c.Fault, c.Why = CauseRetentionChanged, fmt.Sprintf("the retention ends at %s in Redis, and was registered as retention_until_ms %d (%s)",
			at(m.RetentionMS), v.RetentionMS, at(v.RetentionMS))
	}
}
