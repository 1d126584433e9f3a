package pgstore

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
)

// Identity tells one PostgreSQL server, and one history of it, from another.
type Identity struct {
	SystemIdentifier int64
	// Database is the database's OID: one that was restored beside another, or in
	// the place of one that was dropped, has its own. 0: not known.
	Database uint32
	// Timeline is that of the WAL being written: it changes with a promotion at
	// once. 0: the server refuses its WAL functions.
	Timeline int64
	// WALPosition is how far the WAL is flushed, or without a timeline a counter
	// that each check raises. It only ever grows on one history.
	WALPosition uint64
}

func (i Identity) String() string {
	if i.Timeline == 0 {
		return fmt.Sprintf("system %d, check no. %d", i.SystemIdentifier, i.WALPosition)
	}
	return fmt.Sprintf("system %d, timeline %d, WAL %X/%X", i.SystemIdentifier, i.Timeline, i.WALPosition>>32, uint32(i.WALPosition)) //nolint:gosec // the low half
}

// Encode is the form that Redis stores. It leaves out the database, whose name is in the key.
func (i Identity) Encode() string {
	return fmt.Sprintf("%d,%d,%d", i.SystemIdentifier, i.Timeline, i.WALPosition)
}

// ParseIdentity is the inverse of [Identity.Encode].
func ParseIdentity(text string) (Identity, error) {
	var i Identity
	if n, err := fmt.Sscanf(text, "%d,%d,%d", &i.SystemIdentifier, &i.Timeline, &i.WALPosition); err != nil || n != 3 || i.Encode() != text {
		return Identity{}, fmt.Errorf("%.80q is not an identity of PostgreSQL", text)
	}
	return i, nil
}

const serverNameSQL = `(SELECT system_identifier || '/' || current_database() FROM pg_control_system())`

// differsFrom returns why i cannot be a later state of before, or "".
func (i Identity) differsFrom(before Identity) string {
	switch {
	case i.SystemIdentifier != before.SystemIdentifier:
		return "system_identifier_changed"
	case i.Database != before.Database && i.Database != 0 && before.Database != 0:
		return "database_changed"
	case i.Timeline != before.Timeline:
		return "timeline_changed"
	case i.WALPosition < before.WALPosition:
		return "wal_position_went_back"
	}
	return ""
}

// changedSince returns why this is not the server seen earlier, and the identity that shows it.
// stored is the row of server_identity, or zero.
func (i Identity) changedSince(stored Identity, seen []Identity) (why string, before Identity) {
	there := stored != Identity{}
	if why = i.differsFrom(stored); there && why != "" {
		return why, stored
	}
	for _, before := range seen {
		if why = i.differsFrom(before); why != "" {
			return why, before
		}
		if !there || stored.WALPosition < before.WALPosition {
			return "row_went_back", before
		}
	}
	return "", Identity{}
}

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
func readIdentity(ctx context.Context, tx pgx.Tx, sql string) (i Identity, err error) {
	err = tx.QueryRow(ctx, sql).Scan(&i.SystemIdentifier, &i.Database, &i.Timeline, &i.WALPosition)
	if errors.Is(err, pgx.ErrNoRows) {
		return Identity{}, nil
	}
	return i, err
}

// IdentityCheck is what [Store.CheckScopes] found.
type IdentityCheck struct {
	Identity Identity
	Server   string // its name, under which its identity is saved
	Changed  string // why, when this check found a change; else empty
	Halted   bool   // a postgres_changed task is open: nothing may be released
}

// compareIdentity compares the server with the row of server_identity, with what this process saw
// last, and with seenElsewhere. Another system, database or timeline, or a smaller WAL position,
// opens the task postgres_changed in the transaction that stores the new identity.
//
// A restore takes the row back in time even if the server's WAL is further on. So the row is
// compared with the other identities too. Each of them was committed to the row first, and the row
// only grows. A row that is missing or behind one of them was therefore restored.
func (s *Store) compareIdentity(ctx context.Context, seenElsewhere []Identity, also func(pgx.Tx) error) (IdentityCheck, error) {
	const action = "check PostgreSQL's identity"
	s.server.mu.Lock()
	defer s.server.mu.Unlock()
	if s.server.identity != nil {
		seenElsewhere = append(seenElsewhere, *s.server.identity)
	}
	var check IdentityCheck
	err := s.write(ctx, action, func(tx pgx.Tx) error {
		if err := mustBePrimary(ctx, tx); err != nil {
			return err
		}
		var err error
		check, err = checkIdentity(ctx, tx, seenElsewhere, also)
		return err
	})
	if err != nil {
		return IdentityCheck{}, err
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

// nextCount is the counter that replaces an unreadable WAL position. It exceeds all earlier
// values, so that one restore is reported once.
func nextCount(stored Identity, seen []Identity) uint64 {
	var highest uint64
	for _, before := range append([]Identity{stored}, seen...) {
		if before.Timeline == 0 {
			highest = max(highest, before.WALPosition)
		}
	}
	return highest + 1
}

func checkIdentity(ctx context.Context, tx pgx.Tx, seen []Identity, also func(pgx.Tx) error) (IdentityCheck, error) {
	if err := lockIdentity(ctx, tx); err != nil {
		return IdentityCheck{}, err
	}
	var check IdentityCheck
	stored, err := readIdentity(ctx, tx, storedIdentitySQL)
	if err == nil {
		check.Identity, err = readIdentity(ctx, tx, identitySQL)
	}
	if err != nil {
		return IdentityCheck{}, err
	}
	if check.Identity.Timeline == 0 {
		check.Identity.WALPosition = nextCount(stored, seen)
	}
	now := check.Identity
	var before Identity
	if check.Changed, before = now.changedSince(stored, seen); check.Changed != "" {
		report := reservation.TaskReport{
			Kind: reservation.TaskPostgresChanged, Cause: check.Changed, Count: 1,
			Sample: []string{"before: " + before.String(), "now: " + now.String()},
		}
		if err := reportTasks(ctx, tx, []reservation.TaskReport{report}); err != nil {
			return IdentityCheck{}, err
		}
	}
	if _, err := tx.Exec(ctx, `
		INSERT INTO seckill.server_identity (system_identifier, timeline, wal_position, database_oid)
		VALUES ($1, $2, '0/0'::pg_lsn + $3::numeric, $4)
		ON CONFLICT (only_row) DO UPDATE SET system_identifier = excluded.system_identifier, timeline = excluded.timeline,
			wal_position = excluded.wal_position, database_oid = excluded.database_oid, checked_at = clock_timestamp()`,
		now.SystemIdentifier, now.Timeline, strconv.FormatUint(now.WALPosition, 10), now.Database); err != nil {
		return IdentityCheck{}, err
	}
	if also != nil {
		if err := also(tx); err != nil {
			return IdentityCheck{}, err
		}
	}
	err = tx.QueryRow(ctx, `SELECT `+serverNameSQL+`, EXISTS (SELECT FROM seckill.manual_task WHERE kind = $1 AND state IN ('open', 'approved'))`,
		reservation.TaskPostgresChanged).Scan(&check.Server, &check.Halted)
	return check, err
}

// ServerTime is the server's clock, which windows and retention are measured by.
func (s *Store) ServerTime(ctx context.Context) (time.Time, error) {
	var now time.Time
	err := s.pool.QueryRow(ctx, `SELECT clock_timestamp()`).Scan(&now)
	return now.UTC(), failed("read PostgreSQL's clock", err)
}

// ErrPostgresChanged means that claims may be lost. No stock moves until they are made again.
var ErrPostgresChanged = errors.New("PostgreSQL was replaced or went back in time, and its lost claims have not been fenced again: wait for the daemon, or run `reconciler run --once`")
