package pgstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/exaring/otelpgx"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/connstring"
)

// Option adjusts the connections of a pool.
type Option func(*pgx.ConnConfig)

// Named sets the name that pg_stat_activity shows.
func Named(name string) Option {
	return func(c *pgx.ConnConfig) { c.RuntimeParams["application_name"] = name }
}

// Traced makes spans of statements, without their parameters.
func Traced(c *pgx.ConnConfig) {
	c.Tracer = otelpgx.NewTracer(otelpgx.WithDisableConnectionDetailsInAttributes())
}

// Errors that callers act on.
var (
	// ErrUnavailable: the server cannot be reached, refuses connections or did
	// not answer in time. Nothing is known of what was asked.
	ErrUnavailable = errors.New("PostgreSQL is unavailable")
	// ErrInRecovery: the server is a standby. Nothing can be fenced on it, and
	// its evidence may be old.
	ErrInRecovery = errors.New("PostgreSQL is in recovery: a standby, not the primary")
	// ErrReadOnly: the server refused a write. Managed servers do so when their
	// disk is full, so this does not mean a standby.
	ErrReadOnly = errors.New("PostgreSQL is read-only, so no unit is released: see whether its disk is full, and run `reconciler doctor`")
	// ErrNotFound: no such scope, task or broker.
	ErrNotFound = errors.New("not found")
)

// Store is the daemon's PostgreSQL. It is safe for concurrent use.
type Store struct {
	pool   *pgxpool.Pool
	server *lastSeen
	permit func(context.Context) error // nil: everything may be changed
}

// lastSeen is the server as the last check of this process met it.
type lastSeen struct {
	mu       sync.Mutex
	identity *Identity // nil: not yet
}

// Guarded is the same store, which asks permit before it changes what mode
// observe leaves alone (interface §7): claims, and the journal of transfers. An
// error of permit is that of the call.
func (s *Store) Guarded(permit func(context.Context) error) *Store {
	return &Store{pool: s.pool, server: s.server, permit: permit}
}

// MayChange says why claims and the journal of transfers may not be changed now;
// nil if they may.
func (s *Store) MayChange(ctx context.Context) error {
	if s.permit == nil {
		return nil
	}
	return s.permit(ctx)
}

// Open prepares a pool; the first connection is made by the first call, so
// that a server that is down is an error of that call.
func Open(ctx context.Context, c config.Postgres, options ...Option) (*Store, error) {
	defaults := config.Default().Postgres
	c.MaxConns = cmp.Or(c.MaxConns, defaults.MaxConns)
	c.ConnectTimeout = cmp.Or(c.ConnectTimeout, defaults.ConnectTimeout)
	c.StatementTimeout = cmp.Or(c.StatementTimeout, defaults.StatementTimeout)
	config, err := connstring.Pool(c.URL)
	if err != nil {
		return nil, fmt.Errorf("parse the PostgreSQL URL: %w", err)
	}
	config.MaxConns = int32(min(c.MaxConns, 1000)) //nolint:gosec // bounded
	config.MinConns = 0
	config.MaxConnIdleTime = 5 * time.Minute
	// After a switch by name, the old server may live on: a busy connection would
	// stay there, where nothing has changed and no consumer writes.
	config.MaxConnLifetime, config.MaxConnLifetimeJitter = time.Minute, 10*time.Second
	config.ConnConfig.ConnectTimeout = c.ConnectTimeout
	config.ConnConfig.DialFunc = impatient(config.ConnConfig.DialFunc, replyLimit(c.StatementTimeout))
	config.ConnConfig.RuntimeParams["application_name"] = "reconciler"
	for _, option := range options {
		option(config.ConnConfig)
	}
	config.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		return prepareSession(ctx, conn, c.StatementTimeout)
	}
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return nil, fmt.Errorf("prepare the PostgreSQL pool: %w", err)
	}
	return &Store{pool: pool, server: &lastSeen{}}, nil
}

// prepareSession settles what a role's or a database's defaults could change:
// row_security off makes a policy an error instead of an empty answer, and
// enable_seqscan off keeps a plan that was made while the tables were small
// from reading them whole until the next ANALYZE; jit off, since what has to be
// scanned all the same then looks dear enough to be compiled. A transaction whose
// process is silent ends as a long statement does: its locks would stop those who
// took over.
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

// Close ends the pool; it waits for calls in flight.
func (s *Store) Close() { s.pool.Close() }

// Pool gives what reads beside this package need: the schema check and the
// health check.
func (s *Store) Pool() *pgxpool.Pool { return s.pool }

// Ping makes one round trip.
func (s *Store) Ping(ctx context.Context) error {
	return failed("ping PostgreSQL", s.pool.Ping(ctx))
}

// write runs do in one transaction; its commit is durable.
func (s *Store) write(ctx context.Context, action string, do func(pgx.Tx) error) error {
	return failed(action, pgx.BeginFunc(ctx, s.pool, do))
}

// change is write for what mode observe leaves alone.
func (s *Store) change(ctx context.Context, action string, do func(pgx.Tx) error) error {
	if err := s.MayChange(ctx); err != nil {
		return fmt.Errorf("%s: %w", action, err)
	}
	return s.write(ctx, action, do)
}

// collect runs a query and reads each row with scan.
func collect[T any](ctx context.Context, s *Store, action string, scan pgx.RowToFunc[T], sql string, args ...any) ([]T, error) {
	rows, err := s.pool.Query(ctx, sql, args...)
	if err != nil {
		return nil, failed(action, err)
	}
	all, err := pgx.CollectRows(rows, scan)
	return all, failed(action, err)
}

// failed wraps an error with the action and with what callers ask of it.
func failed(action string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, ErrUnavailable), errors.Is(err, ErrInRecovery):
		return fmt.Errorf("%s: %w", action, err)
	case sqlState(err) == stateInRecovery:
		return fmt.Errorf("%s: %w: %w", action, ErrInRecovery, err)
	case sqlState(err) == "25006": // read_only_sql_transaction
		return fmt.Errorf("%s: %w: %w", action, ErrReadOnly, err)
	case sequenceBehind(err):
		return fmt.Errorf("%s: a sequence is behind its table, as after logical replication: run `reconciler migrate up`: %w", action, err)
	case unreachable(err):
		return fmt.Errorf("%s: %w: %w", action, ErrUnavailable, err)
	default:
		return fmt.Errorf("%s: %w", action, err)
	}
}

// SQLSTATEs of the functions in package migrations.
const (
	stateFenceNotReady = "SK010"
	stateInRecovery    = "SK011"
	stateNoEvidence    = "SK013"
)

func sqlState(err error) string {
	if refused, ok := errors.AsType[*pgconn.PgError](err); ok {
		return refused.Code
	}
	return ""
}

// sequenceBehind says that a number drawn for a task or an audit entry is taken.
func sequenceBehind(err error) bool {
	refused, ok := errors.AsType[*pgconn.PgError](err)
	return ok && refused.Code == "23505" && slices.Contains([]string{"manual_task_pkey", "audit_log_pkey"}, refused.ConstraintName)
}

// unreachable tells a server that did not answer from one that said no.
func unreachable(err error) bool {
	if code := sqlState(err); code != "" {
		class := code[:2]
		// 08 connection, 53 resources, 57 operator intervention (shutdown, cancel, starting up), 58 system
		return slices.Contains([]string{"08", "53", "57", "58"}, class)
	}
	var connect *pgconn.ConnectError
	var network net.Error
	return errors.As(err, &connect) || errors.As(err, &network) ||
		errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) ||
		errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, net.ErrClosed) ||
		strings.Contains(err.Error(), "conn closed") // pgconn has no exported error for it
}

// text reads a column that may be NULL; ” stands for NULL.
func text(p *string) string {
	if p == nil {
		return ""
	}
	return *p
}

// number reads a column that may be NULL; −1 stands for NULL.
func number(p *int64) int64 {
	if p == nil {
		return -1
	}
	return *p
}

// moment reads a time that may be NULL; the zero time stands for NULL.
func moment(p *time.Time) time.Time {
	if p == nil {
		return time.Time{}
	}
	return p.UTC()
}
