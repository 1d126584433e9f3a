// Package pgsession configures PostgreSQL sessions without leaving state on a pooler's shared connections, and finds
// the sessions that block others.
//
// A session is dedicated if one client keeps it: on a direct connection, or through a pooler in session mode, which
// resets it afterwards. A pooler in transaction mode shares its sessions with the shop's programs. There, settings and
// locks must be transaction-local, and prepared statements must be unnamed.
package pgsession

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
)

// ErrTransactionPooler means that an operation needs a dedicated session and the connection has none.
var ErrTransactionPooler = errors.New("the URL leads to a transaction-mode pooler, but this operation needs a dedicated session. " +
	"Connect directly to PostgreSQL, or through a pooler in session mode")

// Session describes the server session behind a connection.
type Session struct {
	PID               uint32
	Shared            bool // the next transaction may run in another session
	SynchronousCommit string

	hasTransactionTimeout bool // since PostgreSQL 17
}

// describe reads everything except Shared, in one round trip.
func describe(ctx context.Context, conn *pgx.Conn) (Session, error) {
	var s Session
	err := conn.QueryRow(ctx, `SELECT pg_backend_pid(), current_setting('synchronous_commit'), current_setting('transaction_timeout', true) IS NOT NULL`,
		pgx.QueryExecModeExec).Scan(&s.PID, &s.SynchronousCommit, &s.hasTransactionTimeout)
	if err != nil {
		return s, fmt.Errorf("identify the PostgreSQL session: %w", err)
	}
	return s, nil
}

// Inspect describes the session, and detects whether it is shared. It changes nothing.
func Inspect(ctx context.Context, conn *pgx.Conn) (Session, error) {
	s, err := describe(ctx, conn)
	if err != nil || s.PID == conn.PgConn().PID() { // a pooler announces a made-up process id
		return s, err
	}
	s.Shared, err = isShared(ctx, conn, s.PID)
	return s, err
}

const (
	// probeRounds makes it negligible that a busy pool returns the same session every time by chance.
	probeRounds = 10
	// queuedAfter is the time after which a client without a reply is assumed to be queued for a session.
	queuedAfter = 500 * time.Millisecond
)

// isShared lets a second client take turns with conn. A transaction pooler then gives our session to that client, or
// another one to conn.
//
// A full session pool never serves the second client, so conn does not wait for it. A full transaction pool serves its
// queue in order, so there the second client's reply arrives between those of conn.
func isShared(ctx context.Context, conn *pgx.Conn, ours uint32) (bool, error) {
	other, err := pgx.ConnectConfig(ctx, conn.Config())
	if err != nil {
		return false, fmt.Errorf("open a second connection to detect the pooler's mode: %w", err)
	}
	defer other.Close(context.WithoutCancel(ctx))
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	type reply struct {
		pid uint32
		err error
	}
	replies := make(chan reply, 1)
	queued := false
	for range probeRounds {
		patience := time.Millisecond
		if !queued {
			patience = queuedAfter
			asking.Go(func() {
				s, err := describe(ctx, other)
				replies <- reply{s.PID, err}
			})
		}
		select {
		case theirs := <-replies:
			if theirs.err != nil || theirs.pid == ours {
				return true, theirs.err
			}
			queued = false
		case <-time.After(patience):
			queued = true
		}
		for range 2 { // strict alternation would match a round-robin pool of two
			if s, err := describe(ctx, conn); err != nil || s.PID != ours {
				return true, err
			}
		}
	}
	return false, nil
}

// Connect opens a connection that is safe behind any pooler. It prepares no named statements. A dedicated session gets
// the settings immediately. On a shared one, the caller must begin each transaction with the returned statements.
func Connect(ctx context.Context, config *pgx.ConnConfig, settings Settings) (conn *pgx.Conn, local string, err error) {
	config, settings = Portable(config, settings)
	if conn, err = pgx.ConnectConfig(ctx, config); err != nil {
		return nil, "", err
	}
	if local, err = Configure(ctx, conn, settings); err != nil {
		return nil, "", errors.Join(err, conn.Close(context.WithoutCancel(ctx)))
	}
	return conn, local, nil
}

// ConnectDedicated is [Connect] for session-level locks. It returns [ErrTransactionPooler] before it changes anything.
func ConnectDedicated(ctx context.Context, config *pgx.ConnConfig, settings Settings) (*pgx.Conn, error) {
	conn, local, err := Connect(ctx, config, settings)
	if local != "" {
		return nil, errors.Join(ErrTransactionPooler, conn.Close(context.WithoutCancel(ctx)))
	}
	return conn, err
}

// Configure applies the settings to a dedicated session. For a shared one, it returns their transaction-local form,
// which is never empty.
func Configure(ctx context.Context, conn *pgx.Conn, settings Settings) (local string, err error) {
	s, err := Inspect(ctx, conn)
	switch {
	case err != nil:
		return "", err
	case s.Shared:
		return s.Local(settings), nil
	default:
		return "", s.Apply(ctx, conn, settings)
	}
}
