package migrations

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// limitSession keeps a change of the schema from holding up a sale. Orders queue behind a wait for a lock, so the wait
// is short. They also queue behind a lock that is held, so the server ends the session if this process falls silent.
// A role's transaction_timeout (PostgreSQL 17) would end a long step that does no harm.
func limitSession(ctx context.Context, conn *pgx.Conn) error {
	_, err := conn.Exec(ctx, `SELECT set_config('lock_timeout', '400ms', false), set_config('idle_in_transaction_session_timeout', '10s', false),
		CASE WHEN current_setting('transaction_timeout', true) <> '0' THEN set_config('transaction_timeout', '0', false) END`)
	if err != nil {
		return fmt.Errorf("prepare the PostgreSQL session: %w", err)
	}
	return nil
}

const (
	// lockPatience is how long a change is tried again while a table is busy.
	lockPatience = time.Minute
	// lockPause lets those through who queued behind an attempt.
	lockPause = 500 * time.Millisecond
)

// untilUnlocked repeats a change that was rolled back because it did not get a lock.
func untilUnlocked(ctx context.Context, change func() error) error {
	for end := time.Now().Add(lockPatience); ; {
		err := change()
		if !lockTimedOut(err) {
			return err
		}
		if time.Now().After(end) {
			return fmt.Errorf("a long transaction holds a table or view that has to be changed, and waiting for it would hold up orders: "+
				"find it in pg_stat_activity, and run this again when it has ended: %w", err)
		}
		select {
		case <-ctx.Done():
			return errors.Join(ctx.Err(), err)
		case <-time.After(lockPause):
		}
	}
}

func lockTimedOut(err error) bool {
	refused, ok := errors.AsType[*pgconn.PgError](err)
	return ok && refused.Code == "55P03"
}
