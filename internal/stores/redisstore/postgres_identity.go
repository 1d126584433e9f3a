package redisstore

import (
	"context"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"
)

// identityKept is how long Redis keeps PostgreSQL's identity after its last update.
const identityKept = 30 * 24 * time.Hour

func identityKey(server string) string { return "seckill:reconciler:postgres:" + server }

// SavedIdentity returns the saved identity of a PostgreSQL server, "system,timeline,position", or "" if there is none.
func (s *Store) SavedIdentity(ctx context.Context, server string) (string, error) {
	bound, cancel := s.bound(ctx)
	defer cancel()
	text, err := s.reading.Get(bound, identityKey(server)).Result()
	if errors.Is(err, redis.Nil) {
		return "", nil
	}
	return text, err
}

// saveIdentity replaces ARGV[1] with ARGV[2]. If another writer came first with the same system and timeline, the
// higher position stays. Positions are compared as text, because Lua has no 64-bit integers. It runs even when
// memory is full, since releases wait for it.
var saveIdentity = redis.NewScript(`#!lua flags=allow-oom
local current = redis.call('GET', KEYS[1])
if current and current ~= ARGV[1] then
  local history, position = string.match(current, '^(-?%d+,%d+),(%d+)$')
  local own, reached = string.match(ARGV[2], '^(-?%d+,%d+),(%d+)$')
  if own and history == own and (#position > #reached or #position == #reached and position > reached) then return 0 end
end
redis.call('SET', KEYS[1], ARGV[2], 'PX', ARGV[3])
return 1
`)

// SaveIdentity saves PostgreSQL's identity in Redis, where a restore of the database cannot undo it. before is the
// value that the caller read. If another writer has since saved a later position, that one stays and the call
// succeeds.
func (s *Store) SaveIdentity(ctx context.Context, server, before, identity string) error {
	if err := s.permitted(ctx); err != nil {
		return err
	}
	bound, cancel := s.bound(ctx)
	defer cancel()
	return saveIdentity.Run(bound, s.reading, []string{identityKey(server)}, before, identity, identityKept.Milliseconds()).Err()
}
