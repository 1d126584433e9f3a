package redisstore

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

var raiseVersion = redis.NewScript(lua.RaiseVersionSource)

// CurrentVersion reads an activity's current version.
func (s *Store) CurrentVersion(ctx context.Context, activityID string) (version int64, known bool, err error) {
	current := s.currentVersions(ctx, []string{activityID})[0]
	return current.number, current.err == nil && !current.none, current.err
}

// currentVersion is what an activity's key current_version says.
type currentVersion struct {
	number int64
	none   bool // there is no such key
	err    error
}

func (s *Store) currentVersions(ctx context.Context, activityIDs []string) []currentVersion {
	pipe := s.reading.Pipeline()
	replies := make([]*redis.StringCmd, len(activityIDs))
	for i, id := range activityIDs {
		replies[i] = pipe.Get(ctx, s.keys.CurrentVersion(id))
	}
	s.exec(ctx, pipe)
	current := make([]currentVersion, len(activityIDs))
	for i, id := range activityIDs {
		c := &current[i]
		text, err := replies[i].Result()
		if c.none = errors.Is(err, redis.Nil); c.none {
			continue
		}
		if err == nil {
			c.number, err = reservation.ParseNumber(text)
		}
		if err != nil {
			c.err = fmt.Errorf("read the current version of activity %s: %w", id, err)
		}
	}
	return current
}

// RaiseVersion makes version the value of key, unless a higher one is there.
// Running it twice does no harm. The key expires at until, or later.
func (s *Store) RaiseVersion(ctx context.Context, key string, version int64, until time.Time) error {
	bound, cancel := s.bound(ctx)
	defer cancel()
	return raiseVersion.Run(bound, s.reading, []string{key}, strconv.FormatInt(version, 10), until.UnixMilli()).Err()
}

// KnownCurrentVersions returns the current version of each activity whose key exists and can be read.
func (s *Store) KnownCurrentVersions(ctx context.Context, activityIDs []string) map[string]int64 {
	known := map[string]int64{}
	for i, current := range s.currentVersions(ctx, activityIDs) {
		if current.err == nil && !current.none {
			known[activityIDs[i]] = current.number
		}
	}
	return known
}
