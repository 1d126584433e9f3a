package pgstore

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/authority"
	"github.com/seckill/reconciler/reservation"
)

const serverNameSQL = `(SELECT system_identifier || '/' || current_database() FROM pg_control_system())`

// The flushed position is used, because a crash can only lose what was never acknowledged.
const (
	identitySQL = `
SELECT (SELECT system_identifier FROM pg_control_system()),
       (SELECT oid FROM pg_database WHERE datname = current_database()),
       timeline, flushed
FROM seckill.wal_state()`
	storedIdentitySQL = `
SELECT system_identifier, coalesce(database_oid, 0), timeline, (wal_position - '0/0'::pg_lsn)::bigint FROM seckill.server_identity`
)

// readIdentity reads one row, or the zero Identity where there is none.
func readIdentity(ctx context.Context, tx pgx.Tx, sql string) (i authority.Identity, err error) {
	err = tx.QueryRow(ctx, sql).Scan(&i.SystemIdentifier, &i.Database, &i.Timeline, &i.WALPosition)
	if errors.Is(err, pgx.ErrNoRows) {
		return authority.Identity{}, nil
	}
	return i, err
}

// CompareIdentity compares the server with the row of server_identity, with what this process saw
// last, and with seenElsewhere. Another system, database or timeline, or a smaller WAL position,
// opens the task postgres_changed in the transaction that stores the new identity. So do doubts.
// It fails if server is no longer the one that answers.
//
// A restore takes the row back in time even if the server's WAL is further on. So the row is
// compared with the other identities too. Each of them was committed to the row first, and the row
// only grows. A row that is missing or behind one of them was therefore restored.
func (s *Store) CompareIdentity(ctx context.Context, server authority.Server, seenElsewhere []authority.Identity, doubts []reservation.TaskReport) (authority.IdentityCheck, error) {
	const action = "check PostgreSQL's identity"
	s.server.mu.Lock()
	defer s.server.mu.Unlock()
	if s.server.identity != nil {
		seenElsewhere = append(seenElsewhere, *s.server.identity)
	}
	var check authority.IdentityCheck
	err := s.write(ctx, action, func(tx pgx.Tx) error {
		if err := mustBePrimary(ctx, tx); err != nil {
			return err
		}
		var err error
		check, err = checkIdentity(ctx, tx, server, seenElsewhere, doubts)
		return err
	})
	if err != nil {
		return authority.IdentityCheck{}, err
	}
	s.server.identity = &check.Identity
	if check.Changed != "" {
		s.pool.Reset() // other connections may still lead to the server before
	}
	return check, nil
}

// lockIdentity admits one checker at a time, even before there is a row to lock. Otherwise a
// position that was read earlier would look like a step back.
func lockIdentity(ctx context.Context, tx pgx.Tx) error {
	_, err := tx.Exec(ctx, `LOCK TABLE seckill.server_identity IN SHARE ROW EXCLUSIVE MODE`)
	return err
}

func checkIdentity(ctx context.Context, tx pgx.Tx, server authority.Server, seen []authority.Identity, doubts []reservation.TaskReport) (authority.IdentityCheck, error) {
	if err := lockIdentity(ctx, tx); err != nil {
		return authority.IdentityCheck{}, err
	}
	var check authority.IdentityCheck
	stored, err := readIdentity(ctx, tx, storedIdentitySQL)
	if err == nil {
		check.Identity, err = readIdentity(ctx, tx, identitySQL)
	}
	if err != nil {
		return authority.IdentityCheck{}, err
	}
	if check.Identity.Timeline == 0 {
		check.Identity.WALPosition = authority.NextCount(stored, seen)
	}
	now := check.Identity
	var before authority.Identity
	if check.Changed, before = now.ChangedSince(stored, seen); check.Changed != "" {
		report := reservation.TaskReport{
			Kind: reservation.TaskPostgresChanged, Cause: check.Changed, Count: 1,
			Sample: []string{"before: " + before.String(), "now: " + now.String()},
		}
		if err := reportTasks(ctx, tx, []reservation.TaskReport{report}); err != nil {
			return authority.IdentityCheck{}, err
		}
	}
	if _, err := tx.Exec(ctx, `
		INSERT INTO seckill.server_identity (system_identifier, timeline, wal_position, database_oid)
		VALUES ($1, $2, '0/0'::pg_lsn + $3::numeric, $4)
		ON CONFLICT (only_row) DO UPDATE SET system_identifier = excluded.system_identifier, timeline = excluded.timeline,
			wal_position = excluded.wal_position, database_oid = excluded.database_oid, checked_at = clock_timestamp()`,
		now.SystemIdentifier, now.Timeline, strconv.FormatUint(now.WALPosition, 10), now.Database); err != nil {
		return authority.IdentityCheck{}, err
	}
	if err := stillServer(ctx, tx, server); err != nil {
		return authority.IdentityCheck{}, err
	}
	if err := reportDoubts(ctx, tx, doubts); err != nil {
		return authority.IdentityCheck{}, err
	}
	err = tx.QueryRow(ctx, `SELECT `+serverNameSQL+`, jsonb_object_agg(id, last_seen_at) FROM seckill.manual_task WHERE kind = $1 AND state IN ('open', 'approved')`,
		reservation.TaskPostgresChanged).Scan(&check.Server, &check.Changes)
	check.Halted = len(check.Changes) > 0
	return check, err
}

// reportDoubts halts releases if claims may be lost. An open halt is reported again, which restarts the
// job refence.
func reportDoubts(ctx context.Context, tx pgx.Tx, doubts []reservation.TaskReport) error {
	if len(doubts) == 0 {
		return nil
	}
	marked, err := tx.Exec(ctx, `
		UPDATE seckill.manual_task SET last_seen_at = clock_timestamp() WHERE kind = $1 AND state IN ('open', 'approved')`, reservation.TaskPostgresChanged)
	if err != nil || marked.RowsAffected() > 0 {
		return err
	}
	return reportTasks(ctx, tx, doubts)
}

// ServerTime is the server's clock, which windows and retention are measured by.
func (s *Store) ServerTime(ctx context.Context) (time.Time, error) {
	var now time.Time
	err := s.pool.QueryRow(ctx, `SELECT clock_timestamp()`).Scan(&now)
	return now.UTC(), failed("read PostgreSQL's clock", err)
}
