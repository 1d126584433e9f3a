package migrations

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/pressly/goose/v3/lock"
)

// lockAttempts is how often the migration lock is tried, once per second. A statement that waited for it would hold a
// snapshot, and so block the holder's concurrent index build.
const lockAttempts = 300

// locker holds the migration lock in the migrating session. Behind a transaction pooler, where that lock would
// outlive the command, it holds the same key in an open transaction on a second connection.
type locker struct {
	inSession lock.SessionLocker
	db        *sql.DB
	key       int64
	holder    *sql.Tx
}

func newLocker(db *sql.DB, key int64) (*locker, error) {
	inSession, err := lock.NewPostgresSessionLocker(lock.WithLockID(key), lock.WithLockTimeout(1, lockAttempts))
	return &locker{inSession: inSession, db: db, key: key}, err
}

func (l *locker) SessionLock(ctx context.Context, conn *sql.Conn) error {
	var shared bool
	if err := conn.Raw(func(raw any) error {
		_, shared = raw.(*sharedConn)
		return nil
	}); err != nil {
		return err
	}
	if !shared {
		return l.inSession.SessionLock(ctx, conn)
	}
	for range lockAttempts {
		if err := l.tryInTransaction(ctx); err != nil {
			return err
		}
		if l.holder != nil {
			return l.checkSecondSession(ctx, conn)
		}
		time.Sleep(time.Second)
	}
	return errors.New("another migration is still running: run this again when it has finished")
}

func (l *locker) tryInTransaction(ctx context.Context) error {
	tx, err := l.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	var locked bool
	if err := tx.QueryRowContext(ctx, `SELECT pg_try_advisory_xact_lock($1)`, l.key).Scan(&locked); err != nil || !locked {
		return errors.Join(err, tx.Rollback())
	}
	// This also drops the previous statement's snapshot, which an index build would wait for.
	if _, err := tx.ExecContext(ctx, `SET LOCAL idle_in_transaction_session_timeout = 0`); err != nil {
		return errors.Join(err, tx.Rollback())
	}
	l.holder = tx
	return nil
}

// secondSessionWait bounds how long the lock may occupy a pool's only free session.
const secondSessionWait = 10 * time.Second

func (l *locker) checkSecondSession(ctx context.Context, conn *sql.Conn) error {
	ctx, cancel := context.WithTimeout(ctx, secondSessionWait)
	defer cancel()
	if _, err := conn.ExecContext(ctx, `SELECT`); err != nil {
		return errors.Join(fmt.Errorf("a migration needs two server connections from a transaction-mode pooler: enlarge its pool, "+
			"or point postgres.migrate_url directly at PostgreSQL: %w", err), l.SessionUnlock(ctx, conn))
	}
	return nil
}

func (l *locker) SessionUnlock(ctx context.Context, conn *sql.Conn) error {
	holder := l.holder
	if holder == nil {
		return l.inSession.SessionUnlock(ctx, conn)
	}
	l.holder = nil
	if err := holder.Rollback(); !errors.Is(err, sql.ErrTxDone) { // an interrupt has already ended it
		return err
	}
	return nil
}
