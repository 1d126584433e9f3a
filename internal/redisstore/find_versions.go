package redisstore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// MaxBuckets is the most that a version may have, and far more than any measured sale needed.
const MaxBuckets = 1024

// bucketsBeyond is how many missing buckets in a row end a version. One would not do: Redis may have lost it.
const bucketsBeyond = 4

// Buckets reads meta and stock of a version's buckets, from 0 to the last that exists. Those of a gap are empty.
func (s *Store) Buckets(ctx context.Context, v reservation.VersionID) ([]ScopeKeys, error) {
	var all []ScopeKeys
	count := 0
	for len(all) < count+bucketsBeyond && count <= MaxBuckets {
		scopes := make([]reservation.Scope, min(2*bucketsBeyond+len(all), scopesAtOnce))
		for i := range scopes {
			scopes[i] = v.Scope(int64(len(all) + i))
		}
		page, err := s.ScopeKeys(ctx, scopes)
		if err != nil {
			return nil, err
		}
		for _, keys := range page {
			if all = append(all, keys); keys.Exist() {
				count = len(all)
			}
		}
	}
	return all[:count], nil
}

// OtherVersions finds the versions of each SKU that Redis holds beside the given ones. Unlike [Store.Unregistered] it
// also looks below the oldest of them and above current_version, since a shop's own tool leaves versions there.
func (s *Store) OtherVersions(ctx context.Context, skus []stockcount.SKU) ([][]stockcount.Version, []error) {
	activities := make([]string, len(skus))
	for i, k := range skus {
		activities[i] = k.ActivityID
	}
	held := make([]stockcount.UnregisteredReply, len(skus))
	var suspects []suspect
	for i, current := range s.currentVersions(ctx, activities) {
		for _, n := range numbersNear(skus[i], current.number) {
			suspects = append(suspects, suspect{&held[i], reservation.Scope{ActivityID: skus[i].ActivityID, SKUID: skus[i].SKUID, Version: n}})
		}
	}
	s.findHeld(ctx, suspects)
	versions := make([][]stockcount.Version, len(skus))
	errs := make([]error, len(skus))
	for i := range skus {
		versions[i], errs[i] = s.describeHeld(ctx, held[i])
	}
	return versions, errs
}

// describeHeld reads the buckets and the start of each version that was found.
func (s *Store) describeHeld(ctx context.Context, held stockcount.UnregisteredReply) ([]stockcount.Version, error) {
	if held.Err != nil {
		return nil, held.Err
	}
	var versions []stockcount.Version
	for _, scope := range held.Scopes {
		buckets, err := s.Buckets(ctx, scope.VersionID())
		if err != nil {
			return nil, err
		}
		if len(buckets) == 0 { // it has just expired
			continue
		}
		v := stockcount.Version{Number: scope.Version, Count: int64(len(buckets))}
		if ms, err := reservation.ParseNumber(buckets[0].Meta["starts_at_ms"]); err == nil {
			v.StartsAt = time.UnixMilli(ms)
		}
		for id := range v.Count {
			v.Buckets = append(v.Buckets, reservation.Bucket{ID: id})
		}
		versions = append(versions, v)
	}
	return versions, nil
}

// numbersNear returns the version numbers to try: the next one after the highest known, those below it, and the
// neighbours of the current one and of the SKU's own.
func numbersNear(k stockcount.SKU, current int64) []int64 {
	near := map[int64]bool{current - 1: true, current: true, current + 1: true}
	for back := range int64(versionsChecked + 1) {
		near[max(current, k.Newest)+1-back] = true
	}
	for _, v := range k.Versions {
		near[v.Number-1], near[v.Number+1] = true, true
	}
	for _, v := range k.Versions {
		delete(near, v.Number)
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(near)), func(n int64) bool { return n < 0 })
}

// versionsChecked is how many version numbers are tried, from current_version down. Redis has no list of versions.
const versionsChecked = 100

// Unregistered finds versions that exist in Redis but not in the registry, by meta or stock of their bucket 0. It
// tries current_version and the 99 numbers below, but none below the oldest registered version: a restored
// database loses the newest ones. Without a current_version it finds nothing.
//
// A reply has an error if current_version is unreadable or too far ahead to try every number. Its scopes are still
// valid.
func (s *Store) Unregistered(ctx context.Context, skus []stockcount.SKU) []stockcount.UnregisteredReply {
	replies := make([]stockcount.UnregisteredReply, len(skus))
	var suspects []suspect
	for page := range slices.Chunk(replies, scopesAtOnce) {
		activities := make([]string, len(page))
		for i := range page {
			activities[i] = skus[i].ActivityID
		}
		for i, current := range s.currentVersions(ctx, activities) {
			var numbers []int64
			numbers, page[i].Err = current.unregistered(skus[i])
			for _, n := range numbers {
				scope := reservation.Scope{ActivityID: skus[i].ActivityID, SKUID: skus[i].SKUID, Version: n}
				suspects = append(suspects, suspect{&page[i], scope})
			}
		}
		skus = skus[len(page):]
	}
	for page := range slices.Chunk(suspects, scopesAtOnce) {
		s.findHeld(ctx, page)
	}
	return replies
}

// unregistered returns the version numbers to try.
func (c currentVersion) unregistered(k stockcount.SKU) ([]int64, error) {
	if c.none || c.err != nil {
		return nil, c.err
	}
	registered := make(map[int64]bool, len(k.Versions))
	oldest := c.number
	for _, v := range k.Versions {
		registered[v.Number], oldest = true, min(oldest, v.Number)
	}
	var numbers []int64
	for n := max(c.number-versionsChecked+1, oldest); n <= c.number; n++ {
		if !registered[n] {
			numbers = append(numbers, n)
		}
	}
	if c.number-k.Newest > versionsChecked {
		return numbers, fmt.Errorf(
			"the current version of activity %s is %d in Redis, more than %d above %d, the newest that is registered: correct the key, or import that version with `reconciler sale import`",
			k.ActivityID, c.number, versionsChecked, k.Newest)
	}
	return numbers, nil
}

// suspect is bucket 0 of an unregistered version, with the reply to add it to if it exists.
type suspect struct {
	reply *stockcount.UnregisteredReply
	scope reservation.Scope
}

// findHeld adds the suspects that exist in Redis to their replies.
func (s *Store) findHeld(ctx context.Context, suspects []suspect) {
	pipe := s.reading.Pipeline()
	keys := make([]*redis.IntCmd, len(suspects))
	for i, at := range suspects {
		keys[i] = pipe.Exists(ctx, s.keys.Meta(at.scope), s.keys.Stock(at.scope))
	}
	s.exec(ctx, pipe)
	for i, at := range suspects {
		switch n, err := keys[i].Result(); {
		case err != nil:
			at.reply.Err = errors.Join(at.reply.Err, fmt.Errorf("look for %s: %w", at.scope, err))
		case n > 0:
			at.reply.Scopes = append(at.reply.Scopes, at.scope)
		}
	}
}

var raiseVersion = redis.NewScript(lua.RaiseVersionSource)

// CurrentVersion reads an activity's current version.
func (s *Store) CurrentVersion(ctx context.Context, activityID string) (version int64, known bool, err error) {
	current := s.currentVersions(ctx, []string{activityID})[0]
	return current.number, current.err == nil && !current.none, current.err
}

// currentVersion is what an activity's key current_version says.
type currentVersion struct {
	number int64
	none   bool // there is no such key
	err    error
}

func (s *Store) currentVersions(ctx context.Context, activityIDs []string) []currentVersion {
	pipe := s.reading.Pipeline()
	replies := make([]*redis.StringCmd, len(activityIDs))
	for i, id := range activityIDs {
		replies[i] = pipe.Get(ctx, s.keys.CurrentVersion(id))
	}
	s.exec(ctx, pipe)
	current := make([]currentVersion, len(activityIDs))
	for i, id := range activityIDs {
		c := &current[i]
		text, err := replies[i].Result()
		if c.none = errors.Is(err, redis.Nil); c.none {
			continue
		}
		if err == nil {
			c.number, err = reservation.ParseNumber(text)
		}
		if err != nil {
			c.err = fmt.Errorf("read the current version of activity %s: %w", id, err)
		}
	}
	return current
}

// RaiseVersion makes version the value of key, unless a higher one is there.
// Running it twice does no harm. The key expires at until, or later.
func (s *Store) RaiseVersion(ctx context.Context, key string, version int64, until time.Time) error {
	bound, cancel := s.bound(ctx)
	defer cancel()
	return raiseVersion.Run(bound, s.reading, []string{key}, strconv.FormatInt(version, 10), until.UnixMilli()).Err()
}

// KnownCurrentVersions returns the current version of each activity whose key exists and can be read.
func (s *Store) KnownCurrentVersions(ctx context.Context, activityIDs []string) map[string]int64 {
	known := map[string]int64{}
	for i, current := range s.currentVersions(ctx, activityIDs) {
		if current.err == nil && !current.none {
			known[activityIDs[i]] = current.number
		}
	}
	return known
}
