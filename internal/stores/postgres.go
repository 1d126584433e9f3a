package stores

import (
	"context"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/stores/mode"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/migrations"
)

// OpenPostgres connects to PostgreSQL alone, unguarded, and checks the schema's
// version. name shows in pg_stat_activity.
func OpenPostgres(ctx context.Context, c config.Postgres, name string) (*pgstore.Store, error) {
	store, err := pgstore.Open(ctx, c, pgstore.Named(name))
	if err != nil {
		return nil, err
	}
	if err := migrations.Check(ctx, store.Pool()); err != nil {
		store.Close()
		return nil, err
	}
	return store, nil
}

// ModeSwitch reads the mode's switch whatever the schema's version is, for a migration.
func ModeSwitch(ctx context.Context, url string) (mode.Turn, error) {
	store, err := pgstore.Open(ctx, config.Postgres{URL: url})
	if err != nil {
		return mode.Turn{}, err
	}
	defer store.Close()
	return store.ModeSwitch(ctx)
}

// openPostgres prepares the pool. The first call connects.
func (s *Stores) openPostgres(ctx context.Context, name string) error {
	options := []pgstore.Option{pgstore.Named(name)}
	if s.traced() {
		options = append(options, pgstore.Traced)
	}
	store, err := pgstore.Open(ctx, s.settings.Postgres, options...)
	if err != nil {
		return err
	}
	s.Postgres = store.Guarded(s.Permit)
	return nil
}

func (s *Stores) checkPostgres(ctx context.Context) error {
	if err := s.Postgres.Ping(ctx); err != nil {
		return err
	}
	return migrations.Check(ctx, s.Postgres.Pool())
}
