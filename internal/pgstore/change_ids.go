package pgstore

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/seckill/reconciler/internal/rules/salechange"
	"github.com/seckill/reconciler/reservation"
)

// postgresChangedAt is [salechange.History].PostgresChangedAt.
const postgresChangedAt = `(SELECT max(last_seen_at) FROM seckill.manual_task WHERE scope = '' AND kind = '` + reservation.TaskPostgresChanged + `')`

// registeredTimes is [salechange.Times] of the bucket s.
const registeredTimes = `format('%s-%s', floor(extract(epoch FROM s.starts_at) * 1000), floor(extract(epoch FROM s.ends_at) * 1000))`

// appendStateChange is the assignment that adds a [salechange.Record] to the bucket s. Its arguments are SQL expressions.
func appendStateChange(id, succeeded string) string {
	return appendChange("state_changes", "s.state", id, succeeded)
}

// appendTimesChange is [appendStateChange] for the times. See [Registry.NoteRescheduled] for its success.
func appendTimesChange(id string) string {
	return appendChange("times_changes", registeredTimes, id, "false")
}

func appendChange(column, valueBefore, id, succeeded string) string {
	record := func(id, succeeded string) string {
		return `jsonb_build_array(jsonb_build_object('id', ` + id + `::text, 'succeeded', ` + succeeded + `::boolean,
			'postgres_changed_at', ` + postgresChangedAt + `))`
	}

	return column + ` = coalesce(nullif(s.` + column + `, '[]'), ` + record(valueBefore, "false") + `) || ` + record(id, succeeded)
}

// NoteRescheduled records that Redis has accepted the moves. From then on the daemon may reopen a sale to reapply them.
func (s Registry) NoteRescheduled(ctx context.Context, moves []MovedTimes) error {
	var batch pgx.Batch
	for _, m := range moves {
		batch.Queue(`UPDATE seckill.scope SET times_changes = jsonb_set(times_changes, '{-1,succeeded}', 'true')
			WHERE `+ofVersion+` AND times_changes -> -1 ->> 'id' = $4`, versionArgs(m.After.VersionID, string(m.Change))...)
	}

	return s.write(ctx, "note that Redis has the new times", func(tx pgx.Tx) error { return tx.SendBatch(ctx, &batch).Close() })
}

// FoundChange is a change that only Redis has.
type FoundChange struct {
	Intent                   // as it was read before Redis
	InRedis reservation.Meta // with the change's id
	OfTimes bool             // it moves the times of the whole version, and not the bucket's state
}

// FoundInRedis is the audit trail's reason for a [FoundChange].
const FoundInRedis = "Redis has a change that this database lacked"

var errChangedMeanwhile = errors.New("a sale was changed meanwhile; the next pass compares it again")

// RecordFoundChanges records the changes, all or none. It fails if another change was recorded since their intents were read.
func (s Registry) RecordFoundChanges(ctx context.Context, changes []FoundChange, actor string) error {
	if len(changes) == 0 {
		return nil
	}

	var batch pgx.Batch
	var entries []AuditEntry
	byID := map[salechange.ID][]reservation.Scope{}
	moved := map[reservation.VersionID]bool{}

	for _, c := range changes {
		switch version := c.Scope.VersionID(); {
		case !c.OfTimes:
			id := salechange.ID(c.InRedis.StateChangeID)
			byID[id] = append(byID[id], c.Scope)
			c.queueState(&batch)
		case !moved[version]:
			moved[version] = true
			entries = append(entries, c.queueTimes(&batch, actor))
		}
	}

	return s.change(ctx, "record the changes that only Redis has", func(tx pgx.Tx) error {
		if err := tx.SendBatch(ctx, &batch).Close(); err != nil {
			return err
		}

		for id, scopes := range byID {
			if err := auditScopes(ctx, tx, scopes, stateEntry(id, actor, FoundInRedis)); err != nil {
				return err
			}
		}

		return addAudit(ctx, tx, entries...)
	})
}

func (c FoundChange) queueState(batch *pgx.Batch) {
	batch.Queue(`
		UPDATE seckill.scope AS s SET state = $5, `+appendStateChange("$6", "false")+`,
		       confirmed_at = coalesce(confirmed_at, clock_timestamp()), updated_at = clock_timestamp()
		WHERE `+ofVersion+` AND bucket_id = $4 AND state = $7 AND jsonb_array_length(state_changes) = $8`,
		versionArgs(c.Scope.VersionID(), c.Scope.Bucket, c.InRedis.State, c.InRedis.StateChangeID, c.State, len(c.StateHistory.Records))...,
	).Exec(mustBeUnchanged)
}

func (c FoundChange) queueTimes(batch *pgx.Batch, actor string) AuditEntry {
	id := c.Scope.VersionID()
	before := reservation.Version{VersionID: id, StartsAt: c.StartsAt.UTC(), EndsAt: c.EndsAt.UTC()}
	after := reservation.Version{VersionID: id, StartsAt: time.UnixMilli(c.InRedis.StartsMS).UTC(), EndsAt: time.UnixMilli(c.InRedis.EndsMS).UTC()}

	batch.Queue(`
		UPDATE seckill.scope AS s SET starts_at = $4, ends_at = $5, `+undrainIfEndsAt("$5")+`, `+appendTimesChange("$6")+`,
		       rescheduled = true, updated_at = clock_timestamp()
		WHERE `+ofVersion+` AND jsonb_array_length(times_changes) = $7`,
		versionArgs(id, after.StartsAt, after.EndsAt, c.InRedis.TimesChangeID, len(c.TimesHistory.Records))...,
	).Exec(mustBeUnchanged)

	return timesMoved(before, after, actor, FoundInRedis)
}

func mustBeUnchanged(updated pgconn.CommandTag) error {
	if updated.RowsAffected() == 0 {
		return errChangedMeanwhile
	}

	return nil
}
