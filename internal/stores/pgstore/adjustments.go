package pgstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/telemetry/servicehealth"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reservation"
)

var _ transfer.Journal = (*Store)(nil)

// ErrTotalNotRaised refuses to add units that an adopter's stock table may not have yet.
var ErrTotalNotRaised = fmt.Errorf("%w: raise the total in your stock table first, or buyers would be queued and then refused", transfer.ErrSupplyRefused)

// ErrNotReady refuses to carry units that need a count of the goods, or a change in the shop's own stock table.
var ErrNotReady = errors.New("the rolled version has too few units that cancelled orders account for, and that the stock table has ready")

// ofVersion selects the rows of the version in $1 to $3.
const ofVersion = `activity_id = $1 AND sku_id = $2 AND activity_version = $3`

func versionArgs(v reservation.VersionID, more ...any) []any {
	return append([]any{v.ActivityID, v.SKUID, v.Version}, more...)
}

// lockVersion makes the stock adjustments and the roll of a version wait for each other.
func lockVersion(ctx context.Context, tx pgx.Tx, v reservation.VersionID) error {
	_, err := tx.Exec(ctx, `SELECT FROM seckill.scope_allocation WHERE `+ofVersion+` FOR NO KEY UPDATE`, versionArgs(v)...)
	return err
}

// Backing is what an addition rests on, besides the total in the stock view.
type Backing struct {
	TotalRaised bool // an operator's word, for a version that the view does not show
	Count       *AddableCount
}

// AddableCount is what a count of Redis and the orders has found for a row with a counter.
type AddableCount struct {
	Units    int64 // see [ledger.Sale.Addable]
	TakenOff int64 // the withheld and followed units of that moment
}

// CheckAdjustment makes the checks of [Store.BeginAdjustment], and changes nothing.
func (s *Store) CheckAdjustment(ctx context.Context, r transfer.SupplyRequest, backing Backing) error {
	_, err := checkAdjustment(ctx, s.pool, r, backing)
	return failed("check the stock adjustment", err)
}

// adjustable is what the checks of a stock adjustment have read.
type adjustable struct {
	ShopStock
	addition  ledger.Addition
	overdraft int64 // see [ledger.Chain.SettledOverdraft]
	carries   []ledger.Carry
}

var errUnopened = fmt.Errorf("%w: the roll to this version is not finished: run `scope roll` again first", transfer.ErrSupplyRefused)

func checkAdjustment(ctx context.Context, db batchQuerier, r transfer.SupplyRequest, backing Backing) (stock adjustable, _ error) {
	var successor int64
	var repeated, unopened bool
	err := db.QueryRow(ctx, `
		SELECT coalesce(successor, 0), EXISTS (SELECT FROM seckill.stock_supply WHERE `+ofVersion+` AND request_id = $4),
		       current_since IS NULL AND EXISTS (SELECT FROM seckill.scope_allocation WHERE activity_id = $1 AND sku_id = $2 AND successor = $3)
		FROM seckill.scope_allocation WHERE `+ofVersion, versionArgs(r.Key, r.ID)...).Scan(&successor, &repeated, &unopened)
	if err != nil {
		return stock, err
	}
	stock.ShopStock, err = readShopStock(ctx, db, r.Key)
	switch {
	case err != nil:
	case successor != 0:
		err = fmt.Errorf("%w: a roll to version %d has begun: finish it, and change the stock of that version", transfer.ErrSupplyRefused, successor)
	case unopened: // resumed by hand; the shop may have no total for it yet
		err = errUnopened
	case repeated:
		err = fmt.Errorf("%w: another operator has just started the same stock adjustment", transfer.ErrSupplyRefused)
	case r.Units > 0:
		err = stock.checkAddition(ctx, db, r, backing)
	}
	return stock, err
}

// checkAddition makes sure that the shop has the units, or will get them.
func (stock *adjustable) checkAddition(ctx context.Context, db batchQuerier, r transfer.SupplyRequest, backing Backing) error {
	if stock.Reference && r.From == nil {
		return mayRaiseReferenceStock(ctx, db)
	}
	if err := stock.explainAddition(ctx, db, r); err != nil || stock.Reference {
		return err
	}

	if stock.Free != nil {
		return checkSurplus(ctx, db, r.Key, r.Units, stock.addition.Units())
	}

	if err := stock.checkFree(ctx, db, r, backing.Count); err != nil {
		return err
	}

	return stock.checkTotal(r, backing.TotalRaised)
}

// checkFree refuses to make Redis offer more than the row has free. Where the total is the tighter limit, it leaves the refusal
// to [adjustable.checkTotal], so that the units which it names do fit.
func (stock *adjustable) checkFree(ctx context.Context, db querier, r transfer.SupplyRequest, count *AddableCount) error {
	if count == nil {
		return nil
	}

	// The daemon may have put units back since the count. The version's lock keeps it from doing so now.
	var takenOff int64
	err := db.QueryRow(ctx, `SELECT t.withheld + t.followed FROM seckill.scope_allocation AS a CROSS JOIN LATERAL (`+takenOut+`) AS t
		WHERE `+ofVersion, versionArgs(r.Key)...).Scan(&takenOff)
	if err != nil {
		return err
	}

	// Carried units always fit, or `status` would advise them for ever. If the row lacks them, they are withheld afterwards.
	putBack := max(count.TakenOff-takenOff, 0)
	fitting := max(count.Units-putBack, stock.addition.Units())
	if r.Units <= fitting || stock.fittingTotal() <= fitting {
		return nil
	}

	return tooFewFreeError{free: stock.Total - stock.Sold, lacking: r.Units - fitting, fitting: fitting}
}

// fittingTotal is how many units the shop's total has beyond the registered ones.
func (stock *adjustable) fittingTotal() int64 {
	return stock.Total - stock.overdraft - stock.Registered
}

// checkTotal makes sure that the shop has raised its total for an addition.
func (stock *adjustable) checkTotal(r transfer.SupplyRequest, totalRaised bool) (err error) {
	fitting := stock.fittingTotal()

	switch {
	case stock.Visible && stock.overdraft > 0 && stock.Total-stock.overdraft < stock.Registered+r.Units:
		err = fmt.Errorf("%w: seckill.stock_evidence shows %d, and must show %d, because the rows of earlier versions have sold %d units beyond their totals; %s",
			ErrTotalNotRaised, stock.Total, stock.Registered+r.Units+stock.overdraft, stock.overdraft, whatFits(fitting))
	case stock.derived && stock.Total < stock.Registered+r.Units:
		return tooFewFreeError{free: stock.Total - stock.Sold, lacking: stock.Registered + r.Units - stock.Total, fitting: fitting}
	case stock.Visible && stock.Total < stock.Registered+r.Units:
		lacking := stock.Registered + r.Units - stock.Total
		err = fmt.Errorf("%w: seckill.stock_evidence shows %d, and must show %d; %s", ErrTotalNotRaised, stock.RowTotal, stock.RowTotal+lacking, whatFits(fitting))
		if stock.OfOthers > 0 { // that part is inferred, so the total may be right
			err = fmt.Errorf("%w; if it already counts all your goods, leave its total alone", err)
		}
	case !stock.Visible && !totalRaised:
		err = fmt.Errorf("%w: seckill.stock_evidence does not show this version, so confirm with --total-raised that it is %d", ErrTotalNotRaised, stock.Registered+r.Units)
	}

	if err != nil && r.From != nil { // a cancelled order does not prove that its unit is still in stock
		return fmt.Errorf("%w; unless you move the units from the row of version %d, count the goods before you raise the total", err, *r.From)
	}

	return err
}

// BeginAdjustment puts the rows of a stock adjustment into the journal. For an addition, the same
// transaction raises the total in shop.stock, which needs seckill_operator. An adopter's total
// must have been raised before; where no view shows it, backing says so.
func (s *Store) BeginAdjustment(ctx context.Context, r transfer.SupplyRequest, rows []transfer.Transfer, backing Backing) error {
	return s.change(ctx, "adjust the stock", func(tx pgx.Tx) error {
		if err := markAdjusted(ctx, tx, r.Key); err != nil {
			return err
		}
		stock, err := checkAdjustment(ctx, batchTx{tx}, r, backing)
		if err != nil {
			return err
		}
		if err := beginAdded(ctx, tx, r.Key, rows, stock.addition); err != nil {
			return err
		}
		if r.From != nil {
			return moveReferenceStock(ctx, tx, r.Key, *r.From, stock.addition.InOldRow)
		}
		if !stock.Reference || r.Units < 0 {
			return nil
		}
		units := r.Units
		if !slices.ContainsFunc(rows, transfer.Transfer.Open) { // recovered after a restore: the total may have been raised again
			units = min(units, stock.Registered+units-stock.Total)
		}
		return raiseReferenceStock(ctx, tx, r.Key, max(units, 0)) // last, because orders wait for this row
	})
}

// BeginAutomaticCarry is [Store.BeginAdjustment] for the daemon's carry in shop.stock. It checks again under the lock that
// the units need no count, since a payment may have taken the proven ones.
func (s *Store) BeginAutomaticCarry(ctx context.Context, r transfer.SupplyRequest, rows []transfer.Transfer) error {
	return s.beginCarry(ctx, r, rows, func(stock adjustable) error {
		if !stock.addition.Automatic {
			return ErrCorrectedMeanwhile
		}
		return nil
	})
}

// BeginProvenCarry is [Store.BeginAdjustment] for an operator who was not asked to count the goods. It returns [ErrNotReady]
// unless cancelled orders still account for the units under the lock.
func (s *Store) BeginProvenCarry(ctx context.Context, r transfer.SupplyRequest, rows []transfer.Transfer) error {
	proven := func(c ledger.Carry) bool { return c.Version == *r.From && c.Unproven == 0 && c.Units >= r.Units }

	return s.beginCarry(ctx, r, rows, func(stock adjustable) error {
		if !slices.ContainsFunc(stock.carries, proven) {
			return ErrNotReady
		}
		return nil
	})
}

func (s *Store) beginCarry(ctx context.Context, r transfer.SupplyRequest, rows []transfer.Transfer, check func(adjustable) error) error {
	return s.change(ctx, "carry the units of a rolled version", func(tx pgx.Tx) error {
		if err := markAdjusted(ctx, tx, r.Key); err != nil {
			return err
		}
		stock, err := checkAdjustment(ctx, batchTx{tx}, r, Backing{})
		if err != nil {
			return err
		}
		if err := check(stock); err != nil {
			return err
		}

		if err := beginAdded(ctx, tx, r.Key, rows, stock.addition); err != nil {
			return err
		}
		return moveReferenceStock(ctx, tx, r.Key, *r.From, stock.addition.InOldRow)
	})
}

// markAdjusted locks the version. The 0 keeps an older daemon from recounting it.
func markAdjusted(ctx context.Context, tx pgx.Tx, v reservation.VersionID) error {
	_, err := tx.Exec(ctx, `UPDATE seckill.scope_allocation SET allocated = coalesce(allocated, total), total = 0 WHERE `+ofVersion, versionArgs(v)...)
	return err
}

func beginRow(ctx context.Context, tx pgx.Tx, t transfer.Transfer, fromVersion *int64) error {
	booked := transfer.Supplied([]transfer.Transfer{t})
	tag, err := tx.Exec(ctx, `UPDATE seckill.scope SET added = added + $5, withdrawn = withdrawn + $6
		WHERE `+ofVersion+` AND bucket_id = $4 AND state IN ('ACTIVE', 'PAUSED') AND held_at IS NULL`, versionArgs(t.Key, t.Scope().Bucket, max(booked, 0), max(-booked, 0))...)
	if err != nil {
		return err
	}
	if tag.RowsAffected() == 0 {
		return fmt.Errorf("%w: bucket %d has just been closed or held", transfer.ErrSupplyRefused, t.Scope().Bucket)
	}
	if err := insertAdjustment(ctx, tx, t); err != nil {
		return err
	}
	detail := map[string]any{"units": t.Units(), "request_id": t.RequestID}
	if t.Kind != "" {
		detail["kind"] = t.Kind
	}
	if fromVersion != nil {
		detail["from_version"] = *fromVersion
	}
	return addAudit(ctx, tx, AuditEntry{Actor: t.CreatedBy, Action: "supply_begun", Scope: t.Scope().Tag(), Subject: t.ID, Reason: t.Reason, Detail: detail})
}

func insertAdjustment(ctx context.Context, tx pgx.Tx, t transfer.Transfer) error {
	_, err := tx.Exec(ctx, `
		INSERT INTO seckill.stock_supply (activity_id, sku_id, activity_version, bucket_id, supply_id, amount, booked, state,
		                                  request_id, refund_of, reason, created_by, kind)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, nullif($10, ''), $11, $12, coalesce(nullif($13, ''), 'supply'))`,
		versionArgs(t.Key, t.Scope().Bucket, t.ID, t.Units(), t.Booked, t.State, t.RequestID, t.RefundOf, storable(t.Reason), storable(t.CreatedBy), string(t.Kind))...)
	return err
}

// BookWithdrawal is part of [transfer.Journal].
func (s *Store) BookWithdrawal(ctx context.Context, w transfer.Transfer, out int64) error {
	return s.change(ctx, "book the withdrawal", func(tx pgx.Tx) error {
		if err := lockVersion(ctx, tx, w.Key); err != nil {
			return err
		}
		err := tx.QueryRow(ctx, `SELECT booked, state FROM seckill.stock_supply WHERE supply_id = $1 FOR UPDATE`, w.ID).Scan(&w.Booked, &w.State)
		if err != nil || out <= w.Booked {
			return err
		}
		var withdrawn int64
		if w.State != transfer.Cancelled {
			w.State = transfer.Done
			if withdrawn, err = lowerTotal(ctx, tx, w, out-w.Booked); err != nil {
				return err
			}
		}
		if _, err := tx.Exec(ctx, `
			WITH bucket AS (UPDATE seckill.scope SET withdrawn = withdrawn + $5 WHERE `+ofVersion+` AND bucket_id = $4)
			UPDATE seckill.stock_supply SET booked = $7, state = $8, updated_at = clock_timestamp() WHERE supply_id = $6`,
			versionArgs(w.Key, w.Donor, withdrawn, w.ID, out, w.State)...); err != nil {
			return err
		}
		refund := out - w.Booked - withdrawn
		if refund > 0 {
			if err := insertAdjustment(ctx, tx, refundOf(w, refund)); err != nil {
				return err
			}
		}
		return addAudit(ctx, tx, AuditEntry{
			Actor: w.CreatedBy, Action: "withdrawal_booked", Scope: w.Scope().Tag(), Subject: w.ID, Reason: w.Reason,
			Detail: map[string]any{"withdrawn": withdrawn, "put_back": refund},
		})
	})
}

// lowerTotal returns how many of the units are unsold in PostgreSQL, and takes those out of
// shop.stock. An adopter lowers the total afterwards.
func lowerTotal(ctx context.Context, tx pgx.Tx, w transfer.Transfer, units int64) (lowered int64, err error) {
	stock, err := readShopStock(ctx, batchTx{tx}, w.Key)
	switch {
	case err != nil:
		return 0, err
	case stock.Reference:
		var gone int64 // somebody else has taken them out of the total already
		if stock.Visible {
			gone = min(max(stock.Registered-stock.Total, 0), units)
		}
		if gone < units {
			err = tx.QueryRow(ctx, `SELECT seckill.lower_reference_stock($1, $2)`, w.ID, units-gone).Scan(&lowered)
		}
		return gone + lowered, err
	case !stock.Visible:
		stock.Sold, err = ordersHoldingUnits(ctx, tx, w.Key)
	}
	return min(units, max(stock.Registered-stock.Sold, 0)), err
}

func refundOf(w transfer.Transfer, units int64) transfer.Transfer {
	reason := "put back: the shop had sold these units"
	if w.State == transfer.Cancelled {
		reason = "put back: the withdrawal was cancelled"
	}
	return transfer.Transfer{
		ID: transfer.NewID(), Key: w.Key, Donor: transfer.Shop, Receiver: w.Donor, Amount: units, Booked: units, State: transfer.Out,
		RequestID: w.RequestID, RefundOf: w.ID, Reason: reason, CreatedBy: w.CreatedBy,
	}
}

// ErrAdjustmentOpen stops a roll. Units that have left Redis and are not booked yet would be on
// sale again in the new version.
var ErrAdjustmentOpen = errors.New("a stock adjustment of the old version is not finished")

// AdjustedUnits sums up all stock adjustments that were ever booked.
func (s *Store) AdjustedUnits(ctx context.Context) (added, withdrawn float64, err error) {
	err = s.pool.QueryRow(ctx, `SELECT coalesce(sum(added), 0)::float8, coalesce(sum(withdrawn), 0)::float8 FROM seckill.scope
		WHERE added > 0 OR withdrawn > 0`).Scan(&added, &withdrawn)
	return added, withdrawn, failed("sum the stock adjustments", err)
}

// AdjustedVersions lists the live versions that have stock adjustments and are not closed.
func (s *Store) AdjustedVersions(ctx context.Context) ([]servicehealth.AdjustedVersion, error) {
	return collect(ctx, s, "list the versions with stock adjustments", pgx.RowToStructByPos[servicehealth.AdjustedVersion], `
		SELECT s.activity_id, s.sku_id, s.activity_version, sum(added)::bigint, sum(withdrawn)::bigint, allocated + sum(added - withdrawn)::bigint,
		       (SELECT count(*) FROM seckill.stock_supply AS t WHERE t.state IN ('PLANNED', 'OUT')
		        AND (t.activity_id, t.sku_id, t.activity_version) = (s.activity_id, s.sku_id, s.activity_version)),
		       (SELECT coalesce(sum(CASE WHEN t.amount < 0 THEN t.booked ELSE -t.booked END), 0)::bigint FROM seckill.stock_supply AS t
		        WHERE t.kind = 'supply' AND (t.amount < 0 OR t.refund_of IS NOT NULL)
		        AND (t.activity_id, t.sku_id, t.activity_version) = (s.activity_id, s.sku_id, s.activity_version))
		FROM `+scopesWithVersions+`
		WHERE allocated IS NOT NULL AND retention_until > least(statement_timestamp(), $1)
		GROUP BY 1, 2, 3, allocated HAVING bool_or(s.state <> 'CLOSED') ORDER BY 1, 2, 3`, time.Now())
}
