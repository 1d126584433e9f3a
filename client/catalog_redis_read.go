package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/reservation"
)

const (
	// searchedVersions is how many versions below the current one may hold a SKU that rolls have skipped.
	searchedVersions = 99
	// searchedBuckets is how many buckets are asked for the count. A cluster may have lost some of them.
	searchedBuckets = 8
)

// skuState is what a [RedisCatalog] knows about a SKU.
type skuState struct {
	current  int64  // the activity's version when the state was made
	versions []Sale // the newest first; after an error, the last that were known
	err      error  // nil: versions[0] answers the buyers
	proven   bool   // the SKU is not made up
}

// newest is the highest version that the SKU is known to have, or 0.
func (s skuState) newest() int64 {
	if len(s.versions) == 0 {
		return 0
	}
	return s.versions[0].Version
}

func (s skuState) failing(err error) skuState {
	s.err = err
	return s
}

// skuReader reads one SKU's sale from Redis.
type skuReader struct {
	rdb        redis.UniversalClient
	keys       reservation.Keyspace
	activity   Activity
	skuID      string
	searches   *readBudget
	retentions *retentions
}

// read returns the SKU's new state. A version that is known stays known when Redis fails or has lost it: reserve.lua
// then answers busy, and lookups still find their orders in PostgreSQL.
func (r skuReader) read(known skuState) skuState {
	current, err := r.currentVersion()
	switch {
	case err != nil && known.err == nil:
		return known
	case err != nil:
		return known.failing(err)
	}
	current = max(current, known.newest()) // only a lost write lowers it
	meta := r.first([]reservation.Scope{r.scope(current, 0)})
	if !meta.exists() && (known.err != nil || known.newest() != current) {
		meta = r.search(current, known.newest(), meta.err)
	}
	switch {
	case meta.exists():
		return r.stateFrom(meta, current, known)
	case known.err == nil && (known.current == current || known.newest() == current):
		return known
	default:
		return known.failing(cmp.Or(meta.err, fmt.Errorf("it has no version %d in Redis: the SKU is unknown, or Redis has lost its sale", current)))
	}
}

// stateFrom makes the state from the newest meta that was found.
func (r skuReader) stateFrom(meta catalogMeta, current int64, known skuState) skuState {
	known.proven = true
	versions, err := meta.sales(r.activity, r.skuID)
	if err != nil {
		return known.failing(fmt.Errorf("version %d: %w", meta.version, err))
	}
	r.retentions.remember(versions[0].key(), time.UnixMilli(meta.retentionUntilMS))
	state := skuState{current: current, versions: versions, proven: true}
	switch {
	case meta.succeededBy(current): // its refusal would be final, although the buyer may have won in the next version
		state.err = fmt.Errorf("its version %d is missing in Redis: see `reconciler status`", meta.nextVersion)
	case meta.version < current && !meta.over():
		state.err = fmt.Errorf("its version %d is open, but the activity sells version %d: create that version for the SKU, or close the old one",
			meta.version, current)
	}
	return state
}

// search finds the SKU's newest meta when the current version's first bucket has none. Either a roll has skipped the
// SKU, or Redis has lost that bucket. After a failed read, an older version must not pass for the last one.
func (r skuReader) search(current, oldest int64, failed error) catalogMeta {
	var last catalogMeta
	missing := current
	if failed == nil {
		var older []reservation.Scope
		for version := current - 1; version >= max(current-searchedVersions, oldest); version-- {
			older = append(older, r.scope(version, 0))
		}
		if 0 < oldest && oldest < current-searchedVersions {
			older = append(older, r.scope(oldest, 0))
		}
		if last = r.firstWithinBudget(older); last.exists() && !last.succeededBy(current) {
			return last
		}
		if last.exists() {
			missing = last.nextVersion
		}
	}
	others := make([]reservation.Scope, searchedBuckets-1)
	for i := range others {
		others[i] = r.scope(missing, int64(i+1))
	}
	switch meta := r.firstWithinBudget(others); {
	case meta.exists():
		return meta
	case last.exists():
		return last
	default:
		return catalogMeta{err: cmp.Or(failed, last.err, meta.err)}
	}
}

// firstWithinBudget finds nothing once too many searches were fruitless.
func (r skuReader) firstWithinBudget(scopes []reservation.Scope) catalogMeta {
	if len(scopes) == 0 || !r.searches.take(len(scopes)) {
		return catalogMeta{}
	}
	meta := r.first(scopes)
	if meta.exists() {
		r.searches.refund(len(scopes))
	}
	return meta
}

// first returns the first meta that exists, or else the first error.
func (r skuReader) first(scopes []reservation.Scope) catalogMeta {
	ctx, cancel := context.WithTimeout(context.Background(), catalogTimeout)
	defer cancel()
	var err error
	for _, meta := range readCatalogMetas(ctx, r.rdb, r.keys, scopes) {
		if meta.exists() {
			return meta
		}
		err = cmp.Or(err, meta.err)
	}
	return catalogMeta{err: err}
}

func (r skuReader) currentVersion() (version int64, _ error) {
	ctx, cancel := context.WithTimeout(context.Background(), catalogTimeout)
	defer cancel()
	key := r.keys.CurrentVersion(r.activity.ID)
	text, err := r.rdb.Get(ctx, key).Result()
	if errors.Is(err, redis.Nil) {
		return 0, fmt.Errorf("there is no %s in Redis: the sale is not created yet, or Redis has lost it", key)
	}
	if err == nil {
		version, err = reservation.ParseNumber(text)
	}
	if err != nil {
		return 0, readsFailed(ctx, r.rdb, fmt.Errorf("read %s: %w", key, err))
	}
	return version, nil
}

func (r skuReader) scope(version, bucket int64) reservation.Scope {
	return reservation.Scope{ActivityID: r.activity.ID, SKUID: r.skuID, Version: version, Bucket: bucket}
}
