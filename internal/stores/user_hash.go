package stores

import (
	"context"
	"time"

	"github.com/seckill/reconciler/internal/telemetry"
)

// keyRetry is the pause before PostgreSQL is asked again for the key of user hashes.
const keyRetry = time.Second

// openUsers gives [Stores.Users] the configured key, or else the one in PostgreSQL.
// A missing key stops no work: it is fetched in the background until the stores close.
func (s *Stores) openUsers(ctx context.Context) {
	s.Users = telemetry.NewUserHasher(s.settings.UserIDs.UserHashKey)
	if s.settings.UserIDs.UserHashKey != "" {
		return
	}
	if s.PostgresErr == nil {
		err := s.fetchUserKey(ctx)
		if err == nil {
			return
		}
		s.log.Warn("user hashes are left out until PostgreSQL gives their key", "error", err)
	}
	ctx, s.stopFetching = context.WithCancel(context.WithoutCancel(ctx))
	go func() {
		for pause := keyRetry; ; pause = min(2*pause, time.Minute) {
			select {
			case <-ctx.Done():
				return
			case <-time.After(pause):
			}
			if s.fetchUserKey(ctx) == nil {
				return
			}
		}
	}()
}

func (s *Stores) fetchUserKey(ctx context.Context) error {
	key, err := s.Postgres.UserHashKey(ctx)
	if err == nil {
		s.Users.SetKey(key)
	}
	return err
}
