package pgstore

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/reconcile"
)

// Shop reads a database that need not have schema seckill, and may be a standby. It asks for the shop's data only in
// transactions that cannot write.
type Shop struct {
	store   *Store
	standby bool
	behind  atomic.Bool // the standby has failed to catch up once, so nobody waits for it again
}

// OpenShop connects. name shows in pg_stat_activity.
func OpenShop(ctx context.Context, c config.Postgres, name string) (*Shop, error) {
	store, err := Open(ctx, c, Named(name))
	if err != nil {
		return nil, err
	}
	shop := &Shop{store: store}
	if err := store.pool.QueryRow(ctx, `SELECT pg_is_in_recovery()`).Scan(&shop.standby); err != nil {
		store.Close()
		return nil, failed("connect to PostgreSQL", err)
	}
	return shop, nil
}

// Close ends the connections.
func (s *Shop) Close() { s.store.Close() }

// Read runs do in a transaction that cannot write.
func (s *Shop) Read(ctx context.Context, action string, do func(pgx.Tx) error) error {
	err := pgx.BeginTxFunc(ctx, s.store.pool, pgx.TxOptions{AccessMode: pgx.ReadOnly}, do)
	if sqlState(err) == "25006" { // read_only_sql_transaction, which is no fault of the server here
		return fmt.Errorf("%s: the SELECT for the orders must not write: %s", action, err.Error())
	}
	return failed(action, err)
}

// Server implements [reconcile.Server]. A standby is no fault here.
func (s *Shop) Server(ctx context.Context) (reconcile.PostgresServer, error) {
	server, err := s.store.Server(ctx)
	server.InRecovery = false
	return server, err
}

// Standby reports whether the server is one.
func (s *Shop) Standby() bool { return s.standby }

// Behind reports whether the standby was cut off from its primary, or has failed to replay in time what it had received.
func (s *Shop) Behind() bool { return s.behind.Load() }

// ReplayedUntil is the time of the last commit that the standby shows, or zero if it has replayed none since its start.
func (s *Shop) ReplayedUntil(ctx context.Context) (time.Time, error) {
	if err := s.catchUp(ctx); err != nil {
		return time.Time{}, err
	}
	var at *time.Time
	err := s.store.pool.QueryRow(ctx, `SELECT pg_last_xact_replay_timestamp()`).Scan(&at)
	return moment(at), failed("ask how far the standby is", err)
}

const replayPoll = 10 * time.Millisecond

// catchUp waits until a standby shows all that it has received by now. A comparison reads Redis first, and takes
// PostgreSQL's answer for the newer one.
func (s *Shop) catchUp(ctx context.Context) error {
	var received *string
	for end := time.Now().Add(s.store.settings.StatementTimeout); s.standby && !s.Behind(); time.Sleep(replayPoll) {
		var replayed, paused, connected bool
		err := s.store.pool.QueryRow(ctx, `
			SELECT target::text, coalesce(pg_last_wal_replay_lsn() >= target, false), pg_is_wal_replay_paused(), EXISTS (SELECT FROM pg_stat_wal_receiver)
			FROM coalesce($1::text::pg_lsn, pg_last_wal_receive_lsn()) AS target`, received).Scan(&received, &replayed, &paused, &connected)
		if err != nil || replayed && connected {
			return failed("wait for the standby", err)
		}
		if paused || !connected || time.Now().After(end) {
			s.behind.Store(true)
		}
	}
	return nil
}
