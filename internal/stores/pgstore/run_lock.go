package pgstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/connstring"
)

// runLockClass is the first half of the keys of run locks.
const runLockClass = 0x5ec_c112

// RunLockOptions say which locks are wanted.
type RunLockOptions struct {
	URL            string
	Names          []string      // one for each mode and activity
	Holder         string        // shown to others
	Wait           time.Duration // for all of them together; 0: not at all
	ConnectTimeout time.Duration // 0 means 3 s
}

// RunLockedError names the lock that another run holds. It is an
// [ErrLeaseHeld].
type RunLockedError struct{ Name, Holder string }

func (e *RunLockedError) Error() string {
	return fmt.Sprintf("another run holds the lock %s: %s. Try again later, or wait for it with --wait", e.Name, e.Holder)
}

// Is makes errors.Is(err, [ErrLeaseHeld]) true.
func (e *RunLockedError) Is(target error) bool { return target == ErrLeaseHeld }

// RunLocks are held by a session of their own, so they end with the run. They only prevent double
// work.
type RunLocks struct{ conn *pgx.Conn }

// LockRuns takes all the locks or none. Another run that holds one for longer
// than the wait is a [*RunLockedError]; [ErrTransactionPooler]: the URL cannot
// hold a lock.
func LockRuns(ctx context.Context, o RunLockOptions) (*RunLocks, error) {
	const action = "lock the run"
	config, err := connstring.Conn(o.URL)
	if err != nil {
		return nil, fmt.Errorf("parse the PostgreSQL URL: %w", err)
	}
	config.ConnectTimeout = cmp.Or(max(o.ConnectTimeout, 0), defaultConnectTimeout)
	config.DialFunc = withReadTimeout(config.DialFunc, max(o.Wait, 0)+config.ConnectTimeout) // the server answers after the wait at the latest
	config.RuntimeParams["application_name"] = "reconciler-lock " + o.Holder
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return nil, failed(action, err)
	}
	l := &RunLocks{conn}
	if err := l.take(ctx, config, o); err != nil {
		return nil, errors.Join(failed(action, err), l.Release())
	}
	return l, nil
}

func (l *RunLocks) take(ctx context.Context, config *pgx.ConnConfig, o RunLockOptions) error {
	if _, err := l.conn.Exec(ctx, `SELECT set_config('statement_timeout', '0', false), set_config('idle_session_timeout', '0', false), `+noTransactionTimeout); err != nil {
		return err
	}
	if err := refuseTransactionPooler(ctx, l.conn, config); err != nil {
		return err
	}
	until := time.Now().Add(o.Wait)
	for _, name := range slices.Sorted(slices.Values(o.Names)) { // in one order: two runs do not wait for each other
		if err := l.takeOne(ctx, name, time.Until(until)); err != nil {
			return err
		}
	}
	return nil
}

func (l *RunLocks) takeOne(ctx context.Context, name string, wait time.Duration) error {
	key := lockKey(name)
	var got bool
	if err := l.conn.QueryRow(ctx, `SELECT pg_try_advisory_lock($1, $2)`, runLockClass, key).Scan(&got); err != nil || got {
		return err
	}
	if wait >= time.Millisecond {
		if _, err := l.conn.Exec(ctx, `SELECT set_config('lock_timeout', $1, false)`, strconv.FormatInt(wait.Milliseconds(), 10)); err != nil {
			return err
		}
		_, err := l.conn.Exec(ctx, `SELECT pg_advisory_lock($1, $2)`, runLockClass, key)
		if sqlState(err) != stateLockTimeout {
			return err
		}
	}
	var holder string
	err := l.conn.QueryRow(ctx, `
		SELECT coalesce(max(coalesce(nullif(a.application_name, ''), 'server process ' || k.pid)), 'it has just ended')
		FROM pg_locks AS k LEFT JOIN pg_stat_activity AS a USING (pid)
		WHERE k.locktype = 'advisory' AND k.granted AND k.objsubid = 2
		  AND k.classid = $1::bigint::oid AND k.objid = $2::bigint::oid`, int64(runLockClass), int64(key)).Scan(&holder)
	if err != nil {
		return err
	}
	return &RunLockedError{name, holder}
}

// releaseLimit keeps a hung server from blocking the end of a run.
const releaseLimit = 5 * time.Second

// Release unlocks before it closes the session. The server notices a close only later, and would
// refuse the next run until then.
func (l *RunLocks) Release() error {
	if l.conn.IsClosed() {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), releaseLimit)
	defer cancel()
	_, unlocked := l.conn.Exec(ctx, `SELECT pg_advisory_unlock_all()`)
	return failed("release the locks of the run", errors.Join(unlocked, l.conn.Close(ctx)))
}
