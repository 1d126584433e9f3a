package pgstore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/reservation"
)

// RollStep is one SKU's part in rolling an activity to a new version.
type RollStep struct {
	reservation.VersionID        // the version that ends
	To                    int64  // the one that begins
	Flags                 string // see [RegisteredScope].RollFlags
	// Registration describes the new version with that quota.
	Registration func(quota int64) (reservation.Version, []reservation.Bucket)

	// These are known once the old version is closed.
	Closed ledger.Version // its orders and its stock row
	Quota  int64          // of the new version
}

// ErrRolling means that a roll, a stock adjustment or a rescheduling of the activity is under way.
var ErrRolling = errors.New("the activity is being rolled by somebody else, or its stock or times are being changed: try again when that is over")

// LockRoll admits one roll of an activity at a time. The lock also ends with its connection.
func (s *Store) LockRoll(ctx context.Context, activityID string) (unlock func(), err error) {
	return s.lockActivity(ctx, activityID, "sale roll", 0)
}

// LockAdjustment takes the same lock. It waits a moment, because another stock adjustment is soon over.
func (s *Store) LockAdjustment(ctx context.Context, activityID string) (unlock func(), err error) {
	return s.lockActivity(ctx, activityID, "sale supply", 2*time.Second)
}

const rollLock = "roll:"

// RollRunning reports whether a process holds the lock of [Store.LockRoll].
func (s *Store) RollRunning(ctx context.Context, activityID string) (bool, error) {
	running, err := s.runLockHeld(ctx, rollLock+activityID)

	return running, failed("look for a running roll", err)
}

func (s *Store) runLockHeld(ctx context.Context, name string) (held bool, err error) {
	err = s.pool.QueryRow(ctx, `
		SELECT EXISTS (SELECT FROM pg_locks WHERE locktype = 'advisory' AND granted AND objsubid = 2
			AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
			AND classid = $1::bigint::oid AND objid = $2::bigint::oid)`, int64(runLockClass), int64(lockKey(name))).Scan(&held)

	return held, err
}

func (s *Store) lockActivity(ctx context.Context, activityID, holder string, wait time.Duration) (unlock func(), err error) {
	locks, err := LockRuns(ctx, RunLockOptions{
		URL: s.settings.CurrentURL(), Names: []string{rollLock + activityID}, Holder: holder, Wait: wait, ConnectTimeout: s.settings.ConnectTimeout,
	})
	if _, locked := errors.AsType[*RunLockedError](err); locked {
		return nil, fmt.Errorf("activity %s: %w", activityID, ErrRolling)
	}
	if err != nil {
		return nil, err
	}
	return func() { _ = locks.Release() }, nil // the server lets go of it with the connection
}

// ErrRolledMeanwhile means that the version that was to end has another successor,
// or that the successor is there and has units of its own.
var ErrRolledMeanwhile = errors.New("another version has followed it meanwhile: see `reconciler sale list`, and roll that one")

// BeginRoll notes the successor of each old version, all or none. With shop.stock it also tries
// the move and rolls it back, so that an obstacle shows while the old versions still sell. A
// successor without units may be replaced.
func (s Registry) BeginRoll(ctx context.Context, steps []RollStep) error {
	return s.write(ctx, "start the roll", func(tx pgx.Tx) error {
		var ours bool
		if err := tx.QueryRow(ctx, referenceStock).Scan(&ours); err != nil {
			return err
		}
		var batch pgx.Batch
		for _, step := range steps {
			batch.Queue(`UPDATE seckill.scope_allocation SET successor = $4, roll_flags = $5 WHERE `+ofVersion+` AND moved_at IS NULL`, versionArgs(step.VersionID, step.To, step.Flags)...)
			(&rolling{RollStep: step}).queueLock(&batch)
		}
		if err := tx.SendBatch(ctx, &batch).Close(); err != nil || !ours {
			return err
		}
		for _, step := range steps {
			if err := tryStock(ctx, tx, step); err != nil {
				return err
			}
		}
		return nil
	})
}

// ErrRollCalledOff means that an operator resumed or closed a version while it was rolled.
var ErrRollCalledOff = errors.New("somebody resumed or closed the old version, which calls off its roll: " +
	"see `reconciler sale list`, and roll again if it is to go on (with --reopen if it is closed)")

// CallOffRolls forgets the successors that were noted for the versions, unless they have their units already.
func (s Registry) CallOffRolls(ctx context.Context, versions []reservation.VersionID) error {
	if len(versions) == 0 {
		return nil
	}
	return s.write(ctx, "call off the roll", func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `UPDATE seckill.scope_allocation SET successor = NULL, roll_flags = NULL WHERE moved_at IS NULL
			AND (activity_id, sku_id, activity_version) IN (SELECT unnest($1::text[]), unnest($2::text[]), unnest($3::bigint[]))`, versionColumns(versions)...)
		return err
	})
}

// tryStock tries [moveQuotas] in a savepoint, so that it locks one SKU's stock at a time.
func tryStock(ctx context.Context, tx pgx.Tx, step RollStep) error {
	trial, err := tx.Begin(ctx)
	if err != nil {
		return err
	}
	_, err = moveQuotas(ctx, trial, []RollStep{step}, "", "")
	return errors.Join(err, trial.Rollback(ctx))
}

// rolling is a step with what its transaction has read. Buyers wait during a roll, so the statements of all SKUs are
// queued, and share their round trips.
type rolling struct {
	RollStep
	moved bool // the successor had its units before
}

// read makes the errors of a queued query name the SKU.
func (r *rolling) read(query *pgx.QueuedQuery, scan func(pgx.Row) error) {
	query.QueryRow(func(row pgx.Row) error { return r.named(scan(row)) })
}

func (r *rolling) named(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("SKU %s from version %d to %d: %w", r.SKUID, r.Version, r.To, err)
}

// queueLock locks the old version's row, since the lock of [Store.LockRoll] can be lost. It refuses a successor that
// was not noted, and an open stock adjustment. If the units have moved, it reads how many they were.
func (r *rolling) queueLock(batch *pgx.Batch) {
	var successor *int64
	r.read(batch.Queue(`SELECT successor, moved_at IS NOT NULL FROM seckill.scope_allocation WHERE `+ofVersion+` FOR UPDATE`, versionArgs(r.VersionID)...),
		func(row pgx.Row) error { return row.Scan(&successor, &r.moved) })
	// A statement of its own, to see what was committed while the lock was waited for. Refunds and rows of other kinds
	// do not change the shop's total.
	r.read(batch.Queue(`
		SELECT count(*) FILTER (WHERE activity_version <> $4) > 0, min(coalesce(allocated, total)) FILTER (WHERE activity_version = $4),
		       (SELECT min(supply_id) FROM seckill.stock_supply
		        WHERE `+ofVersion+` AND state IN ('PLANNED', 'OUT') AND refund_of IS NULL AND kind = 'supply')
		FROM seckill.scope_allocation WHERE activity_id = $1 AND sku_id = $2 AND activity_version > $3`, versionArgs(r.VersionID, r.To)...),
		func(row pgx.Row) error {
			var otherVersion bool
			var units *int64
			var openAdjustment *string
			switch err := row.Scan(&otherVersion, &units, &openAdjustment); {
			case err != nil:
				return err
			case successor == nil:
				return ErrRollCalledOff
			case otherVersion || *successor != r.To || r.moved != (units != nil):
				return ErrRolledMeanwhile
			case r.moved:
				r.Quota = *units
			case openAdjustment != nil:
				return fmt.Errorf("%w: see `reconciler transfer show %s`, then roll again", ErrAdjustmentOpen, *openAdjustment)
			}
			return nil
		})
}

// RegisterSuccessors gives each new version its quota, and leaves the old one the rest, all or none. With shop.stock it
// divides the row too. It returns the quotas: a version that is registered already keeps its own. Errors: [ErrRolledMeanwhile].
func (s Registry) RegisterSuccessors(ctx context.Context, steps []RollStep, actor, reason string) (quotas []int64, err error) {
	err = s.write(ctx, "register the new version", func(tx pgx.Tx) error {
		quotas, err = moveQuotas(ctx, tx, steps, actor, reason)
		return err
	})
	return quotas, err
}

func moveQuotas(ctx context.Context, tx pgx.Tx, steps []RollStep, actor, reason string) ([]int64, error) {
	var reference bool
	if err := tx.QueryRow(ctx, referenceStock).Scan(&reference); err != nil {
		return nil, err
	}

	var reads, writes pgx.Batch
	all := make([]rolling, len(steps))
	for i, step := range steps {
		all[i].RollStep = step
		all[i].queueLock(&reads)
		if reference {
			all[i].queueReferenceRow(&reads)
		}
	}
	if err := tx.SendBatch(ctx, &reads).Close(); err != nil {
		return nil, err
	}

	quotas := make([]int64, len(steps))
	var next []Registration
	var entries []AuditEntry
	for i, r := range all {
		quotas[i] = r.Quota
		if r.moved {
			continue
		}

		if reference {
			r.queueReferenceTotals(&writes)
		}
		next = append(next, r.queueMoved(&writes))
		entries = append(entries, AuditEntry{
			Actor: actor, Action: "version_rolled", Reason: reason, Subject: r.String(),
			Detail: map[string]any{"to": r.To, "total_before": r.Closed.Quota, "sold": r.Closed.Standing(), "left": r.Quota},
		})
	}

	if err := tx.SendBatch(ctx, &writes).Close(); err != nil {
		return nil, err
	}
	if err := registerVersions(ctx, tx, next, actor); err != nil {
		return nil, err
	}
	return quotas, addAudit(ctx, tx, entries...)
}

// queueMoved records what the old version keeps, and describes its successor. It also stores the old row, so that a
// later run prints the same totals when the shop has begun to write them.
func (r *rolling) queueMoved(batch *pgx.Batch) Registration {
	var total, sold *int64
	if row := r.Closed.Row; row != nil && !row.FreeOnly {
		total = &row.Total
		sold = &row.Sold
	}

	batch.Queue(`UPDATE seckill.scope_allocation AS a SET kept = greatest(0, (`+quotaOfVersion+`) - $4::bigint),
		closed_total = $5, closed_sold = $6, moved_at = clock_timestamp(), roll_flags = NULL WHERE `+ofVersion,
		versionArgs(r.VersionID, r.Quota, total, sold)...)

	version, buckets := r.Registration(r.Quota)
	return Registration{Version: version, Buckets: buckets}
}

// queueReferenceRow locks and reads the old version's row of shop.stock, so that no late payment comes in between.
func (r *rolling) queueReferenceRow(batch *pgx.Batch) {
	r.read(batch.Queue(`SELECT total, sold FROM shop.stock WHERE `+ofVersion+` FOR UPDATE`, versionArgs(r.VersionID)...), func(row pgx.Row) error {
		r.Closed.Row = &ledger.Row{}

		err := row.Scan(&r.Closed.Row.Total, &r.Closed.Row.Sold)
		switch {
		case !errors.Is(err, pgx.ErrNoRows):
			return err
		case r.moved:
			return nil
		default:
			return ErrNoStockRow
		}
	})
}

// queueReferenceTotals does for shop.stock what any other shop with a row per version does itself.
func (r *rolling) queueReferenceTotals(batch *pgx.Batch) {
	totals := r.Closed.Totals(r.Quota)

	batch.Queue(`UPDATE shop.stock SET total = $4 WHERE `+ofVersion, versionArgs(r.VersionID, totals.Old)...)
	batch.Queue(`INSERT INTO shop.stock (activity_id, sku_id, activity_version, total) VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING`,
		r.ActivityID, r.SKUID, r.To, totals.New).Exec(func(inserted pgconn.CommandTag) error {
		if inserted.RowsAffected() == 0 {
			return r.named(errors.New("the new version already has stock, but is not registered"))
		}
		return nil
	})
}
