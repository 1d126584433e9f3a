package redisstore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// versionsLooked is how many version numbers are tried, from current_version down. Redis has no list of versions.
const versionsLooked = 100

// Unregistered finds versions that exist in Redis but not in the registry, by meta or stock of their bucket 0. It
// tries current_version and the 99 numbers below, but none below the oldest registered version: a restored
// database loses the newest ones. Without a current_version it finds nothing.
//
// A reply has an error if current_version is unreadable or too far ahead to try every number. Its scopes are still
// valid.
func (s *Store) Unregistered(ctx context.Context, skus []reconcile.SKU) []reconcile.UnregisteredReply {
	replies := make([]reconcile.UnregisteredReply, len(skus))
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
func (c currentVersion) unregistered(k reconcile.SKU) ([]int64, error) {
	if c.none || c.err != nil {
		return nil, c.err
	}
	registered := make(map[int64]bool, len(k.Versions))
	oldest := c.number
	for _, v := range k.Versions {
		registered[v.Number], oldest = true, min(oldest, v.Number)
	}
	var numbers []int64
	for n := max(c.number-versionsLooked+1, oldest); n <= c.number; n++ {
		if !registered[n] {
			numbers = append(numbers, n)
		}
	}
	if c.number-k.Newest > versionsLooked {
		return numbers, fmt.Errorf(
			"the current version of activity %s is %d in Redis, more than %d above %d, the newest that is registered: correct the key, or import that version with `reconciler scope import`",
			k.ActivityID, c.number, versionsLooked, k.Newest)
	}
	return numbers, nil
}

// suspect is bucket 0 of an unregistered version, with the reply to add it to if it exists.
type suspect struct {
	reply *reconcile.UnregisteredReply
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
