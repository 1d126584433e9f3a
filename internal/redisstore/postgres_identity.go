package redisstore

import (
	"context"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"
)

// sightingKept is how long a sighting of PostgreSQL outlives its last renewal.
const sightingKept = 30 * 24 * time.Hour

func sightingKey(server string) string { return "seckill:reconciler:postgres:" + server }

// Sighting is what was last kept of the PostgreSQL server of that name; empty
// if nothing was.
func (s *Store) Sighting(ctx context.Context, server string) (string, error) {
	bound, cancel := s.bound(ctx)
	defer cancel()
	text, err := s.reading.Get(bound, sightingKey(server)).Result()
	if errors.Is(err, redis.Nil) {
		return "", nil
	}
	return text, err
}

// setSighting sets the key in the place of what was read from it. If that is not
// there any more, somebody else has kept a sighting meanwhile: of one system and
// timeline (the first two of its numbers) the further one stays. Positions are
// compared as text, since a number of Lua's holds no 64 bits. It also runs where
// memory is full: releases, which free some, wait for it.
var setSighting = redis.NewScript(`#!lua flags=allow-oom
local current = redis.call('GET', KEYS[1])
if current and current ~= ARGV[1] then
  local history, position = string.match(current, '^(-?%d+,%d+),(%d+)$')
  local own, reached = string.match(ARGV[2], '^(-?%d+,%d+),(%d+)$')
  if own and history == own and (#position > #reached or #position == #reached and position > reached) then return 0 end
end
redis.call('SET', KEYS[1], ARGV[2], 'PX', ARGV[3])
return 1
`)

// SetSighting keeps what was seen of PostgreSQL outside of it, in the place of
// before, which was read. A late writer does not take back what another one has
// seen since: its own sighting then counts as kept.
func (s *Store) SetSighting(ctx context.Context, server, before, sighting string) error {
	if err := s.permitted(ctx); err != nil {
		return err
	}
	bound, cancel := s.bound(ctx)
	defer cancel()
	return setSighting.Run(bound, s.reading, []string{sightingKey(server)}, before, sighting, sightingKept.Milliseconds()).Err()
}
