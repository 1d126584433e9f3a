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
	// ClosingRow is what the stock view shows of the closed version, where the stock table is an adopter's.
	ClosingRow *ledger.Row
	// Registration describes the new version when so many units are left.
	Registration func(left int64) (reservation.Version, []reservation.Bucket)
}

// Rolled is what became of a [RollStep].
type Rolled struct {
	Sold int64 // units of the old version that are sold
	Left int64 // units of the new version
	// Doubtful is the free units of the old row that stay off sale, because late payments may have used them.
	Doubtful int64
}

// ErrRolling means that a roll, a stock adjustment or a rescheduling of the activity is under way.
var ErrRolling = errors.New("the activity is being rolled by somebody else, or its stock or times are being changed: try again when that is over")

// LockRoll admits one roll of an activity at a time. The lock also ends with its connection.
func (s *Store) LockRoll(ctx context.Context, activityID string) (unlock func(), err error) {
	return s.lockActivity(ctx, activityID, "scope roll", 0)
}

// LockAdjustment takes the same lock. It waits a moment, because another stock adjustment is soon over.
func (s *Store) LockAdjustment(ctx context.Context, activityID string) (unlock func(), err error) {
	return s.lockActivity(ctx, activityID, "scope supply", 2*time.Second)
}

const rollLock = "roll:"

// RollRunning reports whether a process holds the lock of [Store.LockRoll].
func (s *Store) RollRunning(ctx context.Context, activityID string) (running bool, err error) {
	err = s.pool.QueryRow(ctx, `
		SELECT EXISTS (SELECT FROM pg_locks WHERE locktype = 'advisory' AND granted AND objsubid = 2
			AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
			AND classid = $1::bigint::oid AND objid = $2::bigint::oid)`, int64(runLockClass), int64(lockKey(rollLock+activityID))).Scan(&running)
	return running, failed("look for a running roll", err)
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
var ErrRolledMeanwhile = errors.New("another version has followed it meanwhile: see `reconciler scope list`, and roll that one")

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
	"see `reconciler scope list`, and roll again if it is to go on (with --reopen if it is closed)")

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

// tryStock tries rollStock in a savepoint, so that it locks one SKU's stock at a time.
func tryStock(ctx context.Context, tx pgx.Tx, step RollStep) error {
	trial, err := tx.Begin(ctx)
	if err != nil {
		return err
	}
	_, err = rollStock(ctx, trial, []RollStep{step}, "", "")
	return errors.Join(err, trial.Rollback(ctx))
}

// rolling is a step with what its transaction has read. Buyers wait during a roll, so the statements of all SKUs are
// queued, and share their round trips.
type rolling struct {
	RollStep
	Rolled
	moved       bool  // the successor had its units before
	total       int64 // of the old row of shop.stock, before the roll
	registered  int64 // what that total should be
	repaidInRow int64 // see [ledger.Version].RepaidInRow
	rolledInto  bool  // an earlier roll has opened the old version
	parts       ledger.Split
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
				r.Left = *units
			case openAdjustment != nil:
				return fmt.Errorf("%w: see `reconciler transfer show %s`, then roll again", ErrAdjustmentOpen, *openAdjustment)
			}
			return nil
		})
}

// queueMoved notes that the successor has its units, and describes it.
func (r *rolling) queueMoved(batch *pgx.Batch) Registration {
	batch.Queue(`UPDATE seckill.scope_allocation SET moved_at = clock_timestamp(), roll_flags = NULL WHERE `+ofVersion, versionArgs(r.VersionID)...)
	version, buckets := r.Registration(r.Left)
	return Registration{Version: version, Buckets: buckets}
}

// RegisterSuccessors registers the new versions where the stock table is an adopter's, all or none. left has the units
// for each step. It returns those that each got: a version that is registered already keeps its own. Errors: [ErrRolledMeanwhile].
func (s Registry) RegisterSuccessors(ctx context.Context, steps []RollStep, left []int64, actor string) ([]int64, error) {
	units := make([]int64, len(steps))
	err := s.write(ctx, "register the new version", func(tx pgx.Tx) error {
		var reads, writes pgx.Batch
		all := make([]rolling, len(steps))
		for i, step := range steps {
			all[i].RollStep, all[i].Left = step, left[i]
			all[i].queueLock(&reads)
		}
		if err := tx.SendBatch(ctx, &reads).Close(); err != nil {
			return err
		}
		var next []Registration
		for i, r := range all {
			if units[i] = r.Left; r.moved {
				continue
			}
			if row := r.ClosingRow; row != nil {
				writes.Queue(`UPDATE seckill.scope_allocation SET closed_total = $4, closed_sold = $5 WHERE `+ofVersion, versionArgs(r.VersionID, row.Total, row.Sold)...)
			}
			next = append(next, r.queueMoved(&writes))
		}
		if err := tx.SendBatch(ctx, &writes).Close(); err != nil {
			return err
		}
		return registerVersions(ctx, tx, next, actor)
	})
	return units, err
}

// RollReferenceStock moves the unsold units to the new versions, in shop.stock and the registry,
// in one transaction. The old total becomes what was sold, so late orders find no stock. It can be
// repeated.
func (s *Store) RollReferenceStock(ctx context.Context, steps []RollStep, actor, reason string) (all []Rolled, err error) {
	err = s.write(ctx, "roll the stock", func(tx pgx.Tx) error {
		all, err = rollStock(ctx, tx, steps, actor, reason)
		return err
	})
	return all, err
}

func rollStock(ctx context.Context, tx pgx.Tx, steps []RollStep, actor, reason string) ([]Rolled, error) {
	var reads, writes, doubts pgx.Batch
	all := make([]rolling, len(steps))
	for i, step := range steps {
		all[i].RollStep = step
		all[i].queueLock(&reads)
		all[i].queueStock(&reads)
	}
	if err := tx.SendBatch(ctx, &reads).Close(); err != nil {
		return nil, err
	}
	chains, err := chainsOf(ctx, batchTx{tx}, withPredecessors(all), anyChain)
	if err != nil {
		return nil, err
	}
	rolled := make([]Rolled, len(steps))
	var next []Registration
	var entries []AuditEntry
	for i, r := range all {
		r.split(chains[r.VersionID])
		if rolled[i] = r.Rolled; r.moved {
			continue
		}
		r.queueMove(&writes)
		r.queueRepaidInRow(&doubts)
		next = append(next, r.queueMoved(&writes))
		entries = append(entries, AuditEntry{
			Actor: actor, Action: "version_rolled", Reason: reason, Subject: r.String(),
			Detail: map[string]any{"to": r.To, "total_before": r.total, "sold": r.Sold, "left": r.Left, "doubtful": r.Doubtful},
		})
	}
	if err := tx.SendBatch(ctx, &writes).Close(); err != nil {
		return nil, err
	}
	if err := registerVersions(ctx, tx, next, actor); err != nil {
		return nil, err
	}
	if doubts.Len() > 0 {
		if err := tx.SendBatch(ctx, &doubts).Close(); err != nil {
			return nil, err
		}
	}
	return rolled, addAudit(ctx, tx, entries...)
}

// queueStock locks and reads the old version's row of shop.stock, so that no order comes in between. It refuses a
// counter of sold units that is below the active orders: the difference to the total would be sold again.
func (r *rolling) queueStock(batch *pgx.Batch) {
	var active int64
	r.read(batch.Queue(`SELECT `+registeredTotal+`, (SELECT repaid_in_row FROM (`+takenOut+`) AS t), left_out,
		coalesce((SELECT successor = $3 FROM seckill.scope_allocation
		          WHERE activity_id = $1 AND sku_id = $2 AND activity_version < $3 ORDER BY activity_version DESC LIMIT 1), false)
		FROM seckill.scope_allocation AS a WHERE `+ofVersion,
		versionArgs(r.VersionID)...), func(row pgx.Row) error { return row.Scan(&r.registered, &r.repaidInRow, &r.Doubtful, &r.rolledInto) })
	r.read(batch.Queue(`SELECT total, sold FROM shop.stock WHERE `+ofVersion+` FOR UPDATE`, versionArgs(r.VersionID)...), func(row pgx.Row) error {
		if err := row.Scan(&r.total, &r.Sold); !errors.Is(err, pgx.ErrNoRows) {
			return err
		}
		return ErrNoStockRow
	})
	// Unlike countSQL, this includes orders without a reservation, since they use the row's units too.
	r.read(batch.Queue(`SELECT count(*) FROM seckill.order_evidence
		WHERE activity_id = $1 AND sku_id = $2 AND `+ofVersionOrNone("$3")+` AND active IS NOT FALSE`, versionArgs(r.VersionID)...), func(row pgx.Row) error {
		if err := row.Scan(&active); err != nil || r.moved {
			return err
		}
		if active > r.Sold {
			return fmt.Errorf("shop.stock has sold %d, and there are %d orders: put the counter right first (sold_mismatch in `reconciler reconcile`)", r.Sold, active)
		}
		return nil
	})
}

// withPredecessors names the versions whose split depends on the orders of their chain.
func withPredecessors(all []rolling) (versions []reservation.VersionID) {
	for _, r := range all {
		if !r.moved && r.rolledInto {
			versions = append(versions, r.VersionID)
		}
	}
	return versions
}

// split divides the old row, unless its units have moved. joined is its chain, if it has one.
func (r *rolling) split(joined ledger.Chain) {
	if r.moved {
		return
	}
	if joined == nil {
		joined = ledger.Chain{{RepaidInRow: r.repaidInRow}}
	}

	r.parts = joined.Split(ledger.Row{Total: r.total, Sold: r.Sold}, r.registered)
	r.Left = r.parts.OnSale
	r.Doubtful = r.parts.Doubtful
}

// queueRepaidInRow passes [ledger.Split].RepaidInRow to the registered successor. Its journal has no repayment yet, so
// [takenOut] finds those units if repaid_from_row starts below zero.
func (r *rolling) queueRepaidInRow(batch *pgx.Batch) {
	if r.parts.RepaidInRow > 0 {
		batch.Queue(`UPDATE seckill.scope_allocation SET repaid_from_row = $4 WHERE `+ofVersion, r.ActivityID, r.SKUID, r.To, -r.parts.RepaidInRow)
	}
}

// queueMove caps the old row of shop.stock, and gives a new one what is left.
func (r *rolling) queueMove(batch *pgx.Batch) {
	batch.Queue(`UPDATE shop.stock SET total = sold WHERE `+ofVersion, versionArgs(r.VersionID)...)
	batch.Queue(`INSERT INTO shop.stock (activity_id, sku_id, activity_version, total) VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING`,
		r.ActivityID, r.SKUID, r.To, r.parts.Total).Exec(func(inserted pgconn.CommandTag) error {
		if inserted.RowsAffected() == 0 {
			return r.named(errors.New("the new version already has stock, but is not registered"))
		}
		return nil
	})
	batch.Queue(`UPDATE seckill.scope_allocation SET kept = $4, left_out = $5, stock_layout = 'separate' WHERE `+ofVersion,
		versionArgs(r.VersionID, r.parts.Kept, r.Doubtful)...)
}
