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

// versionsLooked bounds how many numbers, current_version the highest, are looked
// at: Redis has no list of what it holds.
const versionsLooked = 100

// Unregistered finds the versions of each SKU that Redis holds, by meta or stock
// of their bucket 0, and that are not among its registered ones. It looks at
// current_version and the 99 numbers below it, as far as they are above the oldest
// version of the SKU, since a restore loses the newest; and nowhere where that key
// is missing. A current_version more than 100 above the newest registered version of
// the activity is an error, since numbers between them were not looked at; so is one
// that cannot be read. What was found beside an error stands.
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

// unregistered are the numbers to look at that the SKU has no version of.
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

// suspect is bucket 0 of a version that is not registered, and the reply that
// names it if Redis holds it.
type suspect struct {
	reply *reconcile.UnregisteredReply
	scope reservation.Scope
}

// findHeld adds those that Redis holds to their replies.
func (s *Store) findHeld(ctx context.Context, suspects []suspect) {
	bound, cancel := s.bound(ctx)
	defer cancel()
	pipe := s.reading.Pipeline()
	keys := make([]*redis.IntCmd, len(suspects))
	for i, at := range suspects {
		keys[i] = pipe.Exists(bound, at.scope.MetaKey(), at.scope.StockKey())
	}
	_, _ = pipe.Exec(bound)
	for i, at := range suspects {
		switch n, err := keys[i].Result(); {
		case err != nil:
			at.reply.Err = errors.Join(at.reply.Err, fmt.Errorf("look for %s: %w", at.scope, err))
		case n > 0:
			at.reply.Scopes = append(at.reply.Scopes, at.scope)
		}
	}
}
