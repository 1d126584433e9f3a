package pgstore

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
)

// prepareSession overrides defaults of the role and the database. Without row_security, a policy
// gives an error instead of an empty answer. Without enable_seqscan, a plan made for small tables
// does not read them whole later. That inflates costs, so jit is off too. An idle transaction is
// ended, because its locks would block the instance that takes over.
func prepareSession(ctx context.Context, conn *pgx.Conn, statementTimeout time.Duration) error {
	_, err := conn.Exec(ctx, `SELECT set_config('row_security', 'off', false),
		set_config('enable_seqscan', 'off', false), set_config('jit', 'off', false),
		set_config('timezone', 'UTC', false),
		set_config('default_transaction_isolation', 'read committed', false),
		set_config('statement_timeout', $1, false),
		set_config('idle_in_transaction_session_timeout', $1, false),
		CASE WHEN current_setting('synchronous_commit') NOT IN ('on', 'remote_apply')
		     THEN set_config('synchronous_commit', 'on', false) END`,
		strconv.FormatInt(max(statementTimeout.Milliseconds(), 1), 10))
	if err != nil {
		return fmt.Errorf("prepare the PostgreSQL session: %w", err)
	}
	return nil
}
