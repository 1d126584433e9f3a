package redisstore

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/authority"
	"github.com/seckill/reconciler/lua"
)

// identityKept is how long Redis keeps PostgreSQL's identity after its last update.
const identityKept = 30 * 24 * time.Hour

func (s *Store) identityKey(server string) string {
	return s.keys.String() + "reconciler:postgres:" + server
}

// copyTags place five copies of the identity evenly over a cluster's slots, so that one master's trouble does not stop
// the releases on all others. Saving and reading each need a majority of them, so a reader meets the last save.
var copyTags = []string{"736", "706", "716", "756", "820"}

// identityKeys lists the key, which is all that earlier releases know, and in a cluster its copies.
func (s *Store) identityKeys(server string) []string {
	keys := []string{s.identityKey(server)}
	if _, cluster := s.reading.(*redis.ClusterClient); cluster {
		for _, tag := range copyTags {
			keys = append(keys, s.identityKey("{"+tag+"}:"+server))
		}
	}
	return keys
}

// onIdentityKeys calls do for all keys at once, each with a round trip of its own. It returns the first key's error,
// and an error if too few of the keys that count have succeeded.
func (s *Store) onIdentityKeys(ctx context.Context, keys []string, do func(ctx context.Context, i int) error) (first, tooFew error) {
	bound, cancel := s.bound(ctx)
	defer cancel()
	errs := make([]error, len(keys))
	var calls sync.WaitGroup
	for i := range keys {
		calls.Go(func() { errs[i] = do(bound, i) })
	}
	calls.Wait()
	if len(keys) == 1 {
		return errs[0], errs[0]
	}
	if failed := slices.DeleteFunc(slices.Clone(errs[1:]), func(err error) bool { return err == nil }); len(failed) > len(copyTags)/2 {
		return errs[0], failed[0]
	}
	return errs[0], nil
}

// SavedIdentity returns the saved identity of a PostgreSQL server, "system,timeline,position", or "" if there is none.
func (s *Store) SavedIdentity(ctx context.Context, server string) (string, error) {
	keys := s.identityKeys(server)
	texts := make([]string, len(keys))
	first, err := s.onIdentityKeys(ctx, keys, func(ctx context.Context, i int) (err error) {
		if texts[i], err = s.reading.Get(ctx, keys[i]).Result(); errors.Is(err, redis.Nil) {
			return nil
		}
		return err
	})
	if err != nil {
		return "", err
	}
	if latest := latestIdentity(texts); latest != "" {
		return latest, nil
	}
	return "", first // without any copy, the unread key may hold what an earlier release has saved
}

// latestIdentity returns the identity that is furthest on. A damaged one comes first, for the caller to refuse.
func latestIdentity(texts []string) (latest string) {
	var furthest authority.Identity
	for _, text := range texts {
		switch identity, err := authority.ParseIdentity(text); {
		case text == "":
		case err != nil:
			return text
		case cmp.Or(cmp.Compare(identity.Timeline, furthest.Timeline), cmp.Compare(identity.WALPosition, furthest.WALPosition)) >= 0:
			latest, furthest = text, identity
		}
	}
	return latest
}

var saveIdentity = redis.NewScript(lua.SaveIdentitySource)

// SaveIdentity saves PostgreSQL's identity in Redis, where a restore of the database cannot undo it. before is the
// value that the caller read. If another writer has since saved a later position, that one stays and the call
// succeeds.
func (s *Store) SaveIdentity(ctx context.Context, server, before, identity string) error {
	if err := s.permitted(ctx); err != nil {
		return err
	}
	keys := s.identityKeys(server)
	_, err := s.onIdentityKeys(ctx, keys, func(ctx context.Context, i int) error {
		return saveIdentity.Run(ctx, s.reading, keys[i:i+1], before, identity, identityKept.Milliseconds()).Err()
	})
	return err
}
