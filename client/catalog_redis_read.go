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
	// likelyVersions is how many versions are tried for a SKU when nothing says which ones it has.
	likelyVersions = 10
)

var errSearchSkipped = errors.New("not searched: too many requests name SKUs that Redis does not have")

// absentError means that a read has looked wherever a SKU's version on sale could be, and that Redis has none.
type absentError struct {
	why   string
	since time.Time // when the read began

	activity Activity
	skuID    string
	current  int64 // 0 if the activity has no current_version
}

func (e *absentError) Error() string { return e.why }

// likelySales are the versions that the SKU would most likely have had. Their bucket counts are unknown.
func (e *absentError) likelySales() []Sale {
	sales := make([]Sale, likelyVersions)
	for i := range sales {
		sales[i] = e.activity.sale(e.skuID, max(e.current, likelyVersions-1)-int64(i), 1)
	}
	return sales
}

// skuState is what a [RedisCatalog] knows about a SKU.
type skuState struct {
	current  int64  // the activity's version when the state was made
	versions []Sale // the newest first; after an error, the last that were known
	err      error  // nil: versions[0] answers the buyers
	proven   bool   // the SKU is not made up

	leftBehind bool  // versions[0] is open, but the activity has gone on to the current version
	registered int64 // see [RedisCatalog.expect]
}

func (s skuState) onSale() Sale {
	sale := s.versions[0]
	if s.leftBehind {
		sale.replacedBy = s.current
	}
	return sale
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
	lanes      *readLanes
	keys       reservation.Keyspace
	activity   Activity
	skuID      string
	searches   *readBudget
	retentions *retentions
	began      time.Time
}

// read returns the SKU's new state. A version that is known stays known when Redis fails or has lost it: reserve.lua
// then answers busy, and lookups still find their orders in PostgreSQL.
func (r skuReader) read(known skuState) skuState {
	r.began = time.Now()
	current, err := r.currentVersion()
	switch {
	case err != nil && known.err == nil:
		return known
	case errors.Is(err, redis.Nil):
		return known.failing(r.withoutCurrentVersion())
	case err != nil:
		return known.failing(err)
	}
	current = max(current, known.newest()) // only a lost write lowers it
	meta := r.first([]reservation.Scope{r.scope(current, 0)})
	if !meta.exists() && (known.err != nil || known.newest() != current) {
		meta = r.search(current, known.oldestToSearch(current), meta.err)
	}
	switch {
	case meta.exists():
		return r.stateFrom(meta, current, known)
	case known.err == nil && (known.current == current || known.newest() == current):
		return known
	default:
		return known.failing(cmp.Or(meta.err, r.absent(current, "it has no version %d in Redis: the SKU is unknown, or Redis has lost its sale", current)))
	}
}

// oldestToSearch is the highest version up to the current one that the SKU is known to have, or 0.
func (s skuState) oldestToSearch(current int64) int64 {
	if s.registered > current {
		return s.newest()
	}
	return max(s.newest(), s.registered)
}

func (r skuReader) absent(current int64, format string, args ...any) error {
	return &absentError{why: fmt.Sprintf(format, args...), since: r.began, activity: r.activity, skuID: r.skuID, current: current}
}

// withoutCurrentVersion says why the SKU cannot be sold. A shop's own tool may create sales without that key.
func (r skuReader) withoutCurrentVersion() error {
	key := r.keys.CurrentVersion(r.activity.ID)
	scopes := make([]reservation.Scope, likelyVersions)
	for i := range scopes {
		scopes[i] = r.scope(int64(i), 0)
	}
	meta := r.firstWithinBudget(scopes)
	if meta.exists() {
		return fmt.Errorf("%w: Redis has its version %d, but no %s", errUnusable, meta.version, key)
	}
	return cmp.Or(meta.err, r.absent(0, "there is no %s in Redis: the sale is not created yet, or Redis has lost it", key))
}

// stateFrom makes the state from the newest meta that was found.
func (r skuReader) stateFrom(meta catalogMeta, current int64, known skuState) skuState {
	known.proven = true
	versions, err := meta.sales(r.activity, r.skuID)
	if err != nil {
		return known.failing(fmt.Errorf("%w: version %d: %w", errUnusable, meta.version, err))
	}
	r.retentions.remember(versions[0].key(), time.UnixMilli(meta.retentionUntilMS))
	state := skuState{current: current, versions: versions, proven: true, leftBehind: meta.version < current && !meta.over()}
	if meta.succeededBy(current) { // its refusal would be final, although the buyer may have won in the next version
		state.err = cmp.Or(meta.err, r.absent(current, "its version %d is missing in Redis: see `reconciler status`", meta.nextVersion))
	}
	return state
}

// search finds the SKU's newest meta when the current version's first bucket has none. Either a roll has skipped the
// SKU, or Redis has lost that bucket. After a failed read, an older version must not pass for the last one. The
// result has an error if a newer meta may have been overlooked.
func (r skuReader) search(current, oldest int64, failed error) catalogMeta {
	var last catalogMeta
	missing := current
	if failed == nil {
		last = r.firstWithinBudget(r.olderVersions(current, oldest))
		// After a skipped search, the small one below would keep the budget from ever covering a large one.
		if last.exists() && !last.succeededBy(current) || errors.Is(last.err, errSearchSkipped) {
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
	meta := r.firstWithinBudget(others)
	if meta.exists() {
		return meta
	}
	last.err = cmp.Or(failed, last.err, meta.err)
	return last
}

// olderVersions lists the first bucket of the versions below the current one, the newest first.
func (r skuReader) olderVersions(current, oldest int64) (older []reservation.Scope) {
	for version := current - 1; version >= max(current-searchedVersions, oldest); version-- {
		older = append(older, r.scope(version, 0))
	}
	if 0 < oldest && oldest < current-searchedVersions {
		older = append(older, r.scope(oldest, 0))
	}
	return older
}

// firstWithinBudget skips the read once too many searches were fruitless.
func (r skuReader) firstWithinBudget(scopes []reservation.Scope) catalogMeta {
	if len(scopes) == 0 {
		return catalogMeta{}
	}
	if !r.searches.take(len(scopes)) {
		return catalogMeta{err: errSearchSkipped}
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
	for _, meta := range readCatalogMetas(ctx, r.lanes, r.keys, scopes) {
		if meta.exists() {
			return meta
		}
		err = cmp.Or(err, meta.err)
	}
	return catalogMeta{err: err}
}

// currentVersion fails with [redis.Nil] if the key is missing.
func (r skuReader) currentVersion() (version int64, _ error) {
	ctx, cancel := context.WithTimeout(context.Background(), catalogTimeout)
	defer cancel()
	key := r.keys.CurrentVersion(r.activity.ID)
	pipe := r.lanes.redis.Pipeline()
	read := pipe.Get(ctx, key)
	_ = r.lanes.run(ctx, pipe.Cmds(), r.scope(0, 0)) // the read has the error too

	text, err := read.Result()
	if errors.Is(err, redis.Nil) {
		return 0, err
	}
	if err == nil {
		version, err = reservation.ParseNumber(text)
	}
	if err != nil {
		return 0, readsFailed(ctx, r.lanes.redis, fmt.Errorf("read %s: %w", key, err))
	}
	return version, nil
}

func (r skuReader) scope(version, bucket int64) reservation.Scope {
	return reservation.Scope{ActivityID: r.activity.ID, SKUID: r.skuID, Version: version, Bucket: bucket}
}
