package pgstore

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
)

// noTransactionTimeout is an item of a SELECT. From PostgreSQL 17 on, a role's transaction_timeout would end a long
// snapshot or a wait for a lock. Older servers lack the setting.
const noTransactionTimeout = `CASE WHEN current_setting('transaction_timeout', true) <> '0' THEN set_config('transaction_timeout', '0', false) END`

// prepareSession overrides defaults of the role and the database. Without row_security, a policy
// gives an error instead of an empty answer. Without enable_seqscan, a plan made for small tables
// does not read them whole later. That inflates costs, so jit is off too. An idle transaction is
// ended, because its locks would block the shop's changes of its tables, and the instance that takes
// over. So is a session whose client stops reading: no other time-out ends a server's wait to write.
func prepareSession(ctx context.Context, conn *pgx.Conn, statementTimeout time.Duration) error {
	_, err := conn.Exec(ctx, `SELECT set_config('row_security', 'off', false),
		set_config('enable_seqscan', 'off', false), set_config('jit', 'off', false),
		set_config('timezone', 'UTC', false),
		set_config('default_transaction_isolation', 'read committed', false),
		set_config('statement_timeout', $1, false),
		set_config('idle_in_transaction_session_timeout', $1, false),
		set_config('tcp_user_timeout', $1, false), `+noTransactionTimeout+`,
		CASE WHEN current_setting('synchronous_commit') NOT IN ('on', 'remote_apply')
		     THEN set_config('synchronous_commit', 'on', false) END`,
		strconv.FormatInt(max(statementTimeout.Milliseconds(), 1), 10))
	if err != nil {
		return fmt.Errorf("prepare the PostgreSQL session: %w", err)
	}
	return nil
}
