package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/reservation"
)

// Values of the label kind of seckill_catalog_mismatch.
const (
	mismatchVersion = "version"
	mismatchBuckets = "buckets"
)

// recompareAfter is how long a sale that matches Redis is not read again.
const recompareAfter = time.Minute

// comparison is how a listed SKU compares with the current version in Redis.
type comparison struct {
	id        reservation.VersionID
	buckets   int64 // as listed; 0: the version is not listed
	matchedAt time.Time

	kind, problem string // empty without a mismatch
}

// compare checks the listed SKUs against their activities' current versions, and returns the mismatches. A SKU that
// cannot be read keeps its last result.
func (c *Catalog) compare(ctx context.Context, rdb redis.UniversalClient, current map[string]int64) error {
	all, due := c.comparisons(current)
	scopes := make([]reservation.Scope, 0, 2*len(due))
	for _, key := range due {
		scopes = append(scopes, all[key].id.Scope(0), all[key].id.Scope(all[key].buckets))
	}
	metas := readCatalogMetas(ctx, newCatalogLanes(rdb, 1), c.keyspace(), scopes)
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, key := range due {
		first, beyond := metas[2*i], metas[2*i+1]
		result := all[key]
		all[key] = result.judge(first, beyond, slices.Contains(c.versions[key.activityID], result.id.Version))
		if first.exists() {
			c.retentions.remember(saleKey{key.activityID, key.skuID, result.id.Version}, time.UnixMilli(first.retentionUntilMS))
		}
	}
	c.compared = all
	return mismatchError(all)
}

// comparisons returns the last result of each listed SKU, unless its version or listing has changed, and the SKUs to read.
func (c *Catalog) comparisons(current map[string]int64) (all map[skuKey]comparison, due []skuKey) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	all = map[skuKey]comparison{}
	for listed := range c.sales {
		key := skuKey{listed.activityID, listed.skuID}
		if _, seen := all[key]; seen {
			continue
		}
		result := c.compared[key]
		if version, read := current[key.activityID]; read {
			wanted := comparison{id: reservation.VersionID{ActivityID: key.activityID, SKUID: key.skuID, Version: version}}
			if s, ok := c.sales[saleKey{key.activityID, key.skuID, version}]; ok {
				wanted.buckets = max(s.Buckets, 1)
			}
			if result.id != wanted.id || result.buckets != wanted.buckets {
				result = wanted
			}
			if time.Since(result.matchedAt) >= recompareAfter {
				due = append(due, key)
			}
		}
		all[key] = result
	}
	return all, due
}

// judge compares the listing with the meta of the first bucket, and of the one beyond the listed count.
func (last comparison) judge(first, beyond catalogMeta, versionListed bool) comparison {
	c := comparison{id: last.id, buckets: last.buckets}
	switch {
	case c.buckets == 0 && (first.exists() || !versionListed): // otherwise a roll has skipped the SKU
		c.kind, c.problem = mismatchVersion, "is on sale but not listed, so its buyers are refused: list it with its bucket count and a new secret"
	case first.buckets > 0 && first.buckets != c.buckets:
		c.kind, c.problem = mismatchBuckets, wrongCount(c.buckets, strconv.FormatInt(first.buckets, 10))
	case first.buckets == 0 && beyond.exists(): // an imported or older sale has no count, and a missing bucket may be a lost one
		c.kind, c.problem = mismatchBuckets, wrongCount(c.buckets, "more")
	case first.err != nil || beyond.err != nil:
		return last
	case first.exists():
		c.matchedAt = time.Now()
	}
	return c
}

func wrongCount(listed int64, inRedis string) string {
	return fmt.Sprintf("is listed with a bucket count of %d, but has %s in Redis, so some units or buyers are left out: "+
		"correct it at a roll, since another count moves buyers to other buckets", listed, inRedis)
}

// mismatchError describes one SKU for each activity and kind, and counts the others.
func mismatchError(all map[skuKey]comparison) error {
	groups := map[string][]comparison{}
	for key, c := range all {
		if c.kind != "" {
			group := key.activityID + " " + c.kind
			groups[group] = append(groups[group], c)
		}
	}
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		group := groups[name]
		c := slices.MinFunc(group, func(a, b comparison) int { return strings.Compare(a.id.SKUID, b.id.SKUID) })
		errs = append(errs, fmt.Errorf("the catalog differs from Redis in %d of activity %s's SKUs: version %d of SKU %s %s",
			len(group), c.id.ActivityID, c.id.Version, c.id.SKUID, c.problem))
	}
	return errors.Join(errs...)
}

// mismatches counts the SKUs by kind of mismatch. It is nil until [Catalog.Follow] has compared them.
func (c *Catalog) mismatches() map[string]int {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.compared == nil {
		return nil
	}
	counts := map[string]int{mismatchVersion: 0, mismatchBuckets: 0}
	for _, result := range c.compared {
		if result.kind != "" {
			counts[result.kind]++
		}
	}
	return counts
}
