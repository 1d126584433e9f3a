package consumer

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/connstring"
)

const (
	connectTimeout = 5 * time.Second
	placeTimeout   = 30 * time.Second
	// maxRepeatTime keeps a message that always conflicts, or always breaks its connection, from blocking the others.
	maxRepeatTime  = 10 * time.Second
	maxRepeatPause = 50 * time.Millisecond
)

var errNoConnection = errors.New("no connection")

// orders calls seckill.place_order.
type orders struct {
	function string
	db       *pgxpool.Pool
	slots    chan struct{} // holds a value for each message in progress
	status   *status

	// awaitsBackfill is the last call's result, because the login may not read the backfill's state.
	awaitsBackfill atomic.Bool
	lastCallAt     atomic.Pointer[time.Time] // when the newest call began
}

func newOrders(c config.Consumer, status *status) (*orders, error) {
	pool, err := connstring.Pool(connstring.WithConnectTimeout(c.PostgresURL, connectTimeout))
	if err != nil {
		return nil, fmt.Errorf("consumer.postgres_url: %w", err)
	}

	pool.MaxConns = int32(c.Connections) + 1 //nolint:gosec // The setting is bounded.

	conn := pool.ConnConfig
	conn.DefaultQueryExecMode = pgx.QueryExecModeExec // It takes one round trip, and leaves nothing in a pooler's session.
	conn.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
	conn.RuntimeParams["client_encoding"] = "UTF8"

	if conn.RuntimeParams["application_name"] == "" {
		conn.RuntimeParams["application_name"] = "reconciler consume"
	}

	db, err := pgxpool.NewWithConfig(context.Background(), pool)
	if err != nil {
		return nil, fmt.Errorf("consumer.postgres_url: %w", err)
	}

	return &orders{function: c.Function, db: db, slots: make(chan struct{}, c.Connections), status: status}, nil
}

// place reports whether the message has a committed outcome. It waits out an outage, which would otherwise use up the
// retries of all messages. Once ctx has ended, it begins no further attempt.
func (o *orders) place(ctx context.Context, body []byte) bool {
	o.slots <- struct{}{}
	defer func() { <-o.slots }()

	var failingSince time.Time

	for ctx.Err() == nil {
		outcome, err := o.call(context.WithoutCancel(ctx), body)
		if err == nil {
			o.status.countOutcome(outcome)
			return true
		}

		o.status.countError(err)

		// The first call does not count, because a failover can leave it hanging until its timeout.
		if failingSince.IsZero() {
			failingSince = time.Now()
		}

		switch {
		case o.isOutage(ctx, err):
			sleep(ctx, checkInterval)
			failingSince = time.Time{}
		case (hasState(err, "40") || suggestsOutage(err)) && time.Since(failingSince) < maxRepeatTime:
			sleep(ctx, rand.N(maxRepeatPause)) //nolint:gosec // The pause is only jitter.
		default:
			o.status.reportRetry(body, err)
			return false
		}
	}

	return false
}

func (o *orders) call(ctx context.Context, body []byte) (outcome string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, placeTimeout)
	defer cancel()

	o.lastCallAt.Store(new(time.Now()))

	conn, err := o.db.Acquire(ctx)
	if err != nil {
		return "", fmt.Errorf("%w: %w", errNoConnection, err)
	}
	defer conn.Release()

	// Scan reads past the row, so it also returns an error of the commit.
	err = conn.QueryRow(ctx, `SELECT seckill.place_order($1::jsonb, $2)`, string(body), o.function).Scan(&outcome)
	o.awaitsBackfill.Store(hasState(err, backfillState))

	if hasState(err, readOnlyState) || pgconn.Timeout(err) {
		o.db.Reset() // New connections find the new primary.
	}

	return outcome, err
}

// isOutage asks the server, because one message can cause the same errors as an outage.
func (o *orders) isOutage(ctx context.Context, err error) bool {
	return errors.Is(err, errNoConnection) || hasState(err, backfillState) || (suggestsOutage(err) && o.check(ctx) != nil)
}

// drain waits for the messages in progress, and admits no more.
func (o *orders) drain() {
	for range cap(o.slots) {
		o.slots <- struct{}{}
	}
}

// close leaves the connections to the exit if one is still in use, because the pool would wait for it.
func (o *orders) close() {
	if o.db.Stat().AcquiredConns() == 0 {
		finishes(o.db.Close)
	}
}

const (
	readOnlyState = "25006"
	backfillState = "SK010"
	// noState stands for an error that did not come from the server.
	noState = "none"
)

// suggestsOutage matches a lost connection, a read-only server, a lack of resources and a shutdown.
func suggestsOutage(err error) bool { return hasState(err, noState, "08", readOnlyState, "53", "57P") }

func hasState(err error, prefixes ...string) bool {
	return err != nil && slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(serverError(err).Code, prefix) })
}

func serverError(err error) *pgconn.PgError {
	if answer, ok := errors.AsType[*pgconn.PgError](err); ok {
		return answer
	}

	return &pgconn.PgError{Code: noState}
}
