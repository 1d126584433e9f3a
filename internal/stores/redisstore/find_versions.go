package redisstore

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/reconcile"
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
func (s *Store) OtherVersions(ctx context.Context, skus []reconcile.SKU) ([][]reconcile.Version, []error) {
	activities := make([]string, len(skus))
	for i, k := range skus {
		activities[i] = k.ActivityID
	}
	held := make([]reconcile.UnregisteredReply, len(skus))
	var suspects []suspect
	for i, current := range s.currentVersions(ctx, activities) {
		for _, n := range numbersNear(skus[i], current.number) {
			suspects = append(suspects, suspect{&held[i], reservation.Scope{ActivityID: skus[i].ActivityID, SKUID: skus[i].SKUID, Version: n}})
		}
	}
	s.findHeld(ctx, suspects)
	versions, errs := make([][]reconcile.Version, len(skus)), make([]error, len(skus))
	for i := range skus {
		versions[i], errs[i] = s.describeHeld(ctx, held[i])
	}
	return versions, errs
}

// describeHeld reads the buckets and the start of each version that was found.
func (s *Store) describeHeld(ctx context.Context, held reconcile.UnregisteredReply) ([]reconcile.Version, error) {
	if held.Err != nil {
		return nil, held.Err
	}
	var versions []reconcile.Version
	for _, scope := range held.Scopes {
		buckets, err := s.Buckets(ctx, scope.VersionID())
		if err != nil {
			return nil, err
		}
		if len(buckets) == 0 { // it has just expired
			continue
		}
		v := reconcile.Version{Number: scope.Version, Count: int64(len(buckets))}
		if ms, err := reservation.ParseNumber(buckets[0].Meta["starts_at_ms"]); err == nil {
			v.StartsAt = time.UnixMilli(ms)
		}
		for id := range v.Count {
			v.Buckets = append(v.Buckets, reconcile.Bucket{ID: id})
		}
		versions = append(versions, v)
	}
	return versions, nil
}

// numbersNear returns the version numbers to try: the next one after the highest known, those below it, and the
// neighbours of the current one and of the SKU's own.
func numbersNear(k reconcile.SKU, current int64) []int64 {
	near := map[int64]bool{current - 1: true, current: true, current + 1: true}
	for back := range int64(versionsLooked + 1) {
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
