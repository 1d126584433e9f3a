package pgstore

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/gatewayreport"
	"github.com/seckill/reconciler/internal/pgauthority"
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

// scanIdentity reads one row, and leaves into unchanged where there is none.
func scanIdentity(into *pgauthority.Identity) func(pgx.Row) error {
	return func(row pgx.Row) error {
		err := row.Scan(&into.SystemIdentifier, &into.Database, &into.Timeline, &into.WALPosition)
		if errors.Is(err, pgx.ErrNoRows) {
			return nil
		}

		return err
	}
}

// queueIdentities reads the row first, or a comparison in between would make the WAL seem to have gone back.
func queueIdentities(batch *pgx.Batch, stored, now *pgauthority.Identity) {
	batch.Queue(storedIdentitySQL).QueryRow(scanIdentity(stored))
	batch.Queue(identitySQL).QueryRow(scanIdentity(now))
}

// IdentityChanged reports whether the server has failed over or been restored since the last [Store.CompareIdentity].
// It changes nothing. Only seenElsewhere shows a restore that took the row of server_identity back.
func (s *Store) IdentityChanged(ctx context.Context, seenElsewhere []pgauthority.Identity) (bool, error) {
	var stored, now pgauthority.Identity
	var batch pgx.Batch

	queueIdentities(&batch, &stored, &now)
	if err := s.runBatch(ctx, &batch); err != nil {
		return false, failed("read PostgreSQL's identity", err)
	}

	if now.Timeline == 0 {
		now.WALPosition = pgauthority.NextCount(stored, seenElsewhere)
	}

	why, _ := now.ChangedSince(stored, seenElsewhere)

	return why != "", nil
}

// CompareIdentity compares the server with the row of server_identity, with what this process saw
// last, and with seenElsewhere. Another system, database or timeline, or a smaller WAL position,
// opens the task postgres_changed in the transaction that stores the new identity. So do doubts.
// It fails if server is no longer the one that answers.
//
// A restore takes the row back in time even if the server's WAL is further on. So the row is
// compared with the other identities too. Each of them was committed to the row first, and the row
// only grows. A row that is missing or behind one of them was therefore restored.
func (s *Store) CompareIdentity(ctx context.Context, server pgauthority.Server, seenElsewhere []pgauthority.Identity, doubts []reservation.TaskReport) (pgauthority.IdentityCheck, error) {
	const action = "check PostgreSQL's identity"
	s.server.mu.Lock()
	defer s.server.mu.Unlock()
	// Whoever saved a later timeline has reported that failover. A standby or an idle pool must not report it again.
	if last := s.server.identity; last != nil && !slices.ContainsFunc(seenElsewhere, last.Precedes) {
		seenElsewhere = append(seenElsewhere, *last)
	}
	var check pgauthority.IdentityCheck
	err := s.write(ctx, action, func(tx pgx.Tx) error {
		var err error
		check, err = checkIdentity(ctx, tx, server, seenElsewhere, doubts)
		return err
	})
	if err != nil {
		return pgauthority.IdentityCheck{}, err
	}
	s.server.identity = &check.Identity
	if check.Changed != "" {
		s.pool.Reset() // other connections may still lead to the server before
	}
	return check, nil
}

// lockIdentitySQL admits one checker at a time, even before there is a row to lock. Otherwise a
// position that was read earlier would look like a step back.
const lockIdentitySQL = `LOCK TABLE seckill.server_identity IN SHARE ROW EXCLUSIVE MODE`

func lockIdentity(ctx context.Context, tx pgx.Tx) error {
	_, err := tx.Exec(ctx, lockIdentitySQL)
	return err
}

func checkIdentity(ctx context.Context, tx pgx.Tx, server pgauthority.Server, seen []pgauthority.Identity, doubts []reservation.TaskReport) (pgauthority.IdentityCheck, error) {
	var check pgauthority.IdentityCheck
	var stored pgauthority.Identity
	var reads pgx.Batch

	queueMustBePrimary(&reads)
	reads.Queue(lockIdentitySQL)
	queueIdentities(&reads, &stored, &check.Identity)
	if err := tx.SendBatch(ctx, &reads).Close(); err != nil {
		return pgauthority.IdentityCheck{}, err
	}

	if check.Identity.Timeline == 0 {
		check.Identity.WALPosition = pgauthority.NextCount(stored, seen)
	}
	now := check.Identity
	var before pgauthority.Identity
	if check.Changed, before = now.ChangedSince(stored, seen); check.Changed != "" {
		report := reservation.TaskReport{
			Kind: reservation.TaskPostgresChanged, Cause: check.Changed, Count: 1,
			Sample: []string{"before: " + before.String(), "now: " + now.String()},
		}
		if pgauthority.LostCommits(stored, seen) {
			report.Detail = pgauthority.DetailLoss
		}
		if err := openTasks(ctx, tx, []reservation.TaskReport{report}); err != nil {
			return pgauthority.IdentityCheck{}, err
		}
	}

	if err := reportDoubts(ctx, tx, doubts); err != nil {
		return pgauthority.IdentityCheck{}, err
	}

	return storeIdentity(ctx, tx, server, check)
}

// storeIdentity completes a check with the open halts. It fails if server is no longer the one that answers.
func storeIdentity(ctx context.Context, tx pgx.Tx, server pgauthority.Server, check pgauthority.IdentityCheck) (pgauthority.IdentityCheck, error) {
	var batch pgx.Batch

	now := check.Identity
	batch.Queue(`
		INSERT INTO seckill.server_identity (system_identifier, timeline, wal_position, database_oid)
		VALUES ($1, $2, '0/0'::pg_lsn + $3::numeric, $4)
		ON CONFLICT (only_row) DO UPDATE SET system_identifier = excluded.system_identifier, timeline = excluded.timeline,
			wal_position = excluded.wal_position, database_oid = excluded.database_oid, checked_at = clock_timestamp()`,
		now.SystemIdentifier, now.Timeline, strconv.FormatUint(now.WALPosition, 10), now.Database)
	batch.Queue(describeServerSQL).QueryRow(func(row pgx.Row) error { return mustBeServer(row, server) })
	batch.Queue(`SELECT `+serverNameSQL+`, jsonb_object_agg(id, last_seen_at) FROM seckill.manual_task WHERE kind = $1 AND state IN ('open', 'approved')`,
		reservation.TaskPostgresChanged).QueryRow(func(row pgx.Row) error { return row.Scan(&check.Server, &check.Changes) })

	err := tx.SendBatch(ctx, &batch).Close()
	check.Halted = len(check.Changes) > 0

	return check, err
}

// reportDoubts halts releases if claims may be lost. An open halt is reported again, which restarts the
// job refence.
func reportDoubts(ctx context.Context, tx pgx.Tx, doubts []reservation.TaskReport) error {
	if len(doubts) == 0 {
		return nil
	}
	var loss string
	for _, doubt := range doubts {
		loss = cmp.Or(loss, doubt.Detail)
	}
	for i := range doubts { // they become one task
		doubts[i].Detail = loss
	}
	marked, err := tx.Exec(ctx, `
		UPDATE seckill.manual_task SET last_seen_at = clock_timestamp(), detail = coalesce(nullif($2, ''), detail)
		WHERE kind = $1 AND state IN ('open', 'approved')`, reservation.TaskPostgresChanged, loss)
	if err != nil || marked.RowsAffected() > 0 {
		return err
	}
	return openTasks(ctx, tx, doubts)
}

// NoteActing records whether an acting daemon runs now. After a promotion, new orders wait only for one that did.
func (s *Store) NoteActing(ctx context.Context, acting bool) error {
	_, err := s.pool.Exec(ctx, `
		UPDATE seckill.server_identity SET acted_at = CASE WHEN $1 THEN clock_timestamp() END WHERE $1 OR acted_at IS NOT NULL`, acting)

	return failed("note whether a daemon acts", err)
}

// ServerTime is the server's clock, which windows and retention are measured by.
func (s *Store) ServerTime(ctx context.Context) (time.Time, error) { return s.serverTime(ctx) }

func (s database) serverTime(ctx context.Context) (time.Time, error) {
	var now time.Time
	err := s.pool.QueryRow(ctx, `SELECT clock_timestamp()`).Scan(&now)
	return now.UTC(), failed("read PostgreSQL's clock", err)
}

// Database returns the database's name and its cluster's system identifier. A failover changes neither.
func (s *Store) Database(ctx context.Context) (name string, system int64, err error) {
	err = s.pool.QueryRow(ctx, `SELECT current_database(), system_identifier FROM pg_control_system()`).Scan(&name, &system)
	return name, system, failed("ask which database this is", err)
}

// errServerSwapped says that two statements of one check met different servers.
var errServerSwapped = fmt.Errorf("%w: another server answered in the middle of a check; the check will be repeated", ErrUnavailable)

const describeServerSQL = `
	SELECT ` + serverNameSQL + `, (SELECT system_identifier FROM pg_control_system()),
	       (SELECT oid FROM pg_database WHERE datname = current_database()), timeline,
	       coalesce((SELECT designation FROM seckill.server_designation), ''),
	       pg_relation_filenode('seckill.reservation_claim'), ` + subscribedSQL + `,
	       EXISTS (SELECT FROM seckill.manual_task
	               WHERE kind = '` + reservation.TaskPostgresChanged + `' AND cause = '` + pgauthority.CauseOtherServer + `' AND state IN ('open', 'approved'))
	FROM seckill.wal_state()`

// describeServer fills in what PostgreSQL says about itself.
func describeServer(ctx context.Context, db querier) (pgauthority.ServerAndRecords, error) {
	return scanServer(db.QueryRow(ctx, describeServerSQL))
}

func scanServer(row pgx.Row) (n pgauthority.ServerAndRecords, err error) {
	err = row.Scan(&n.Name, &n.Server.System, &n.Server.Database, &n.Server.Timeline, &n.Server.Designation, &n.ClaimsFile, &n.Subscribed, &n.Excluded)

	return n, err
}

// ReadAuthorityRecords asks which server this is, and reads the authority records of the scopes. It changes nothing.
func (s *Store) ReadAuthorityRecords(ctx context.Context, keeper pgauthority.Keeper, scopes []reservation.Scope) (pgauthority.ServerAndRecords, error) {
	// The server first: whoever sees a designation then also sees its authority records.
	n, err := describeServer(ctx, s.pool)
	if err != nil {
		return pgauthority.ServerAndRecords{}, failed("ask which PostgreSQL this is", err)
	}
	n.Scopes, n.Readings = scopes, keeper.Records(ctx, scopes)
	return n, nil
}

// ReadLiveAuthorityRecords is [Store.ReadAuthorityRecords] for all live scopes.
func (s *Store) ReadLiveAuthorityRecords(ctx context.Context, keeper pgauthority.Keeper) (pgauthority.ServerAndRecords, error) {
	scopes, err := s.LiveScopes(ctx)
	if err != nil {
		return pgauthority.ServerAndRecords{}, err
	}
	return s.ReadAuthorityRecords(ctx, keeper, scopes)
}

func stillServer(ctx context.Context, tx pgx.Tx, server pgauthority.Server) error {
	return mustBeServer(tx.QueryRow(ctx, describeServerSQL), server)
}

func mustBeServer(described pgx.Row, server pgauthority.Server) error {
	now, err := scanServer(described)
	if err == nil && now.Server != server {
		return errServerSwapped
	}
	return err
}

// ReportOtherServer opens the task that only a designation ends. A subscriber gets none: the
// row would collide with a replicated one and stop the subscription.
func (s *Store) ReportOtherServer(ctx context.Context, n pgauthority.ServerAndRecords) error {
	defer s.pool.Reset() // the address may lead to the right server by now
	if n.Excluded || n.Subscribed {
		return nil
	}
	return s.write(ctx, "open the task for it", func(tx pgx.Tx) error {
		// The lock waits for a designation under way, whose authority records may be what was read.
		if err := lockIdentity(ctx, tx); err != nil {
			return err
		}
		if err := stillServer(ctx, tx, n.Server); err != nil {
			return err
		}
		return openTasks(ctx, tx, []reservation.TaskReport{{
			Kind: reservation.TaskPostgresChanged, Cause: pgauthority.CauseOtherServer, Count: 1, Sample: []string{n.Objection()},
		}})
	})
}

// NewestFences returns an entry for each scope of n.
func (s *Store) NewestFences(ctx context.Context, n pgauthority.ServerAndRecords) ([]pgauthority.ScopeFences, error) {
	recorded := make([]string, len(n.Scopes))
	for i, r := range n.Readings {
		record, _ := r.Record()
		recorded[i] = storable(record.LastFence)
	}
	parts := splitScopes(n.Scopes)
	return collect(ctx, s, "read the newest fences", pgx.RowToStructByPos[pgauthority.ScopeFences], `
		SELECT coalesce((SELECT c.reservation_id FROM seckill.reservation_claim AS c
		                 WHERE c.outcome = 'FENCED' AND c.activity_id = s.activity_id AND c.sku_id = s.sku_id
		                   AND c.activity_version = s.activity_version AND c.bucket_id = s.bucket_id
		                 ORDER BY c.claimed_at DESC LIMIT 1), ''),
		       coalesce((SELECT c.outcome = 'FENCED' FROM seckill.reservation_claim AS c WHERE c.reservation_id = s.noted), false)
		FROM unnest($1::text[], $2::text[], $3::bigint[], $4::bigint[], $5::text[])
		     WITH ORDINALITY AS s (activity_id, sku_id, activity_version, bucket_id, noted, place)
		ORDER BY s.place`, parts.activities, parts.skus, parts.versions, parts.buckets, recorded)
}

// ErrStillSubscribed refuses to designate a logical replica: a fence made there
// stops no order on the publisher.
var ErrStillSubscribed = errors.New("this database still receives its claims from another server, where orders may be made: " +
	"finish the switch, drop or disable the subscription, and run the command again")

// Designate makes this server the one that decides all live scopes. The caller must give its name.
// Every other server, and every earlier copy of this one, is [pgauthority.ErrOtherServer] from then on.
// Releases resume once everything is fenced again. If it fails half way, no server decides until
// it is repeated. It needs seckill_operator.
func (s *Store) Designate(ctx context.Context, records pgauthority.Keeper, name, actor, reason string) error {
	before, err := s.ReadLiveAuthorityRecords(ctx, records)
	if err != nil {
		return err
	}
	if name != before.Name {
		return fmt.Errorf("postgres.url leads to %s, not to %q: nothing was changed; see `reconciler postgres show`", before.Name, name)
	}
	if err := before.Unread(); err != nil {
		return fmt.Errorf("nothing was changed, since every scope has to be told: %w", err)
	}
	loss, err := s.lossOfFences(ctx, before)
	if err != nil {
		return err
	}
	record := pgauthority.Record{Server: before.Server, ClaimsFile: before.ClaimsFile}
	record.Server.Designation = strings.ToLower(rand.Text()[:12])
	changes := make([]pgauthority.Change, len(before.Scopes))
	for i, scope := range before.Scopes {
		changes[i] = pgauthority.Change{Scope: scope, Record: record}
	}
	var authorityErr error
	err = s.write(ctx, "designate this PostgreSQL", func(tx pgx.Tx) error {
		if err := mayDesignate(ctx, tx, before.Server); err != nil {
			return err
		}
		if err := recordDesignation(ctx, tx, record.Server, loss, AuditEntry{
			Actor: actor, Action: "postgres_designated", Subject: name, Reason: reason,
			Detail: map[string]any{"server": record.Server.String(), "scopes": len(changes), "objection": before.Objection()},
		}); err != nil {
			return err
		}
		// Before the commit: a daemon that sees the designation must find its authority records.
		authorityErr = cmp.Or(records.ForceRecords(ctx, changes)...)
		return authorityErr
	})
	if authorityErr != nil {
		return fmt.Errorf("not every scope was told, and releases may be halted until the command is run again: %w", authorityErr)
	}
	return err
}

// lossOfFences is [pgauthority.DetailLoss] if this server lacks a fence that Redis has recorded.
func (s *Store) lossOfFences(ctx context.Context, n pgauthority.ServerAndRecords) (loss string, _ error) {
	fences, err := s.NewestFences(ctx, n)
	for i, f := range fences {
		loss = cmp.Or(loss, n.Readings[i].Loss(f))
	}
	return loss, err
}

func mayDesignate(ctx context.Context, tx pgx.Tx, server pgauthority.Server) error {
	if err := lockIdentity(ctx, tx); err != nil {
		return err
	}
	var subscribed bool
	if err := tx.QueryRow(ctx, `SELECT `+subscribedSQL).Scan(&subscribed); err != nil {
		return err
	}
	if subscribed {
		return ErrStillSubscribed
	}
	return stillServer(ctx, tx, server)
}

// subscribedSQL asks whether claims arrive here by logical replication.
const subscribedSQL = `EXISTS (
	SELECT FROM pg_subscription_rel AS r JOIN pg_subscription AS s ON s.oid = r.srsubid
	WHERE r.srrelid = 'seckill.reservation_claim'::regclass AND s.subenabled)`

// recordDesignation replaces the halt that waits for an operator by one that the job refence ends.
func recordDesignation(ctx context.Context, tx pgx.Tx, server pgauthority.Server, loss string, entry AuditEntry) error {
	if _, err := tx.Exec(ctx, `
		INSERT INTO seckill.server_designation (designation) VALUES ($1)
		ON CONFLICT (only_row) DO UPDATE SET designation = excluded.designation`, server.Designation); err != nil {
		return err
	}
	if _, err := tx.Exec(ctx, `SET LOCAL seckill.designating = on`); err != nil { // for the trigger guard_other_server
		return err
	}
	designated := ending{TaskResolved, storable(entry.Actor), "this server was designated"}
	if _, err := designated.apply(ctx, tx, `kind = $4 AND cause = $5`, reservation.TaskPostgresChanged, pgauthority.CauseOtherServer); err != nil {
		return err
	}
	if err := openTasks(ctx, tx, []reservation.TaskReport{{
		Kind: reservation.TaskPostgresChanged, Cause: pgauthority.CauseDesignated, Count: 1, Sample: []string{"now: " + server.String()}, Detail: loss,
	}}); err != nil {
		return err
	}
	return addAudit(ctx, tx, entry)
}

// RunningDatabase identifies the connected database. It needs no privilege.
func (s *Store) RunningDatabase(ctx context.Context) (d gatewayreport.Database, _ error) {
	err := s.pool.QueryRow(ctx, `SELECT oid, pg_postmaster_start_time() FROM pg_database WHERE datname = current_database()`).Scan(&d.OID, &d.ServerStart)

	return d, failed("ask which database this is", err)
}
