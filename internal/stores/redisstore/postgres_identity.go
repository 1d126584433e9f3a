package redisstore

import (
	"context"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/lua"
)

// identityKept is how long Redis keeps PostgreSQL's identity after its last update.
const identityKept = 30 * 24 * time.Hour

func (s *Store) identityKey(server string) string {
	return s.keys.String() + "reconciler:postgres:" + server
}

// SavedIdentity returns the saved identity of a PostgreSQL server, "system,timeline,position", or "" if there is none.
func (s *Store) SavedIdentity(ctx context.Context, server string) (string, error) {
	bound, cancel := s.bound(ctx)
	defer cancel()
	text, err := s.reading.Get(bound, s.identityKey(server)).Result()
	if errors.Is(err, redis.Nil) {
		return "", nil
	}
	return text, err
}

var saveIdentity = redis.NewScript(lua.SaveIdentitySource)

// SaveIdentity saves PostgreSQL's identity in Redis, where a restore of the database cannot undo it. before is the
// value that the caller read. If another writer has since saved a later position, that one stays and the call
// succeeds.
func (s *Store) SaveIdentity(ctx context.Context, server, before, identity string) error {
	if err := s.permitted(ctx); err != nil {
		return err
	}
	bound, cancel := s.bound(ctx)
	defer cancel()
	return saveIdentity.Run(bound, s.reading, []string{s.identityKey(server)}, before, identity, identityKept.Milliseconds()).Err()
}
