package pgstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/telemetry/servicehealth"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reservation"
)

var _ transfer.Journal = (*Store)(nil)

// ErrTotalNotRaised refuses to add units that an adopter's stock table may not have yet.
var ErrTotalNotRaised = fmt.Errorf("%w: raise the total in your stock table first, or buyers would be queued and then refused", transfer.ErrSupplyRefused)

// ofVersion selects the rows of the version in $1 to $3.
const ofVersion = `activity_id = $1 AND sku_id = $2 AND activity_version = $3`

func versionArgs(v reservation.VersionID, more ...any) []any {
	return append([]any{v.ActivityID, v.SKUID, v.Version}, more...)
}

// lockOfVersion makes the stock adjustments and the roll of a version wait for each other.
const lockOfVersion = `SELECT FROM seckill.scope_allocation WHERE ` + ofVersion + ` FOR NO KEY UPDATE`

// unopenedByRoll is true in the row of the version in $1 to $3 while the roll to it is unfinished.
const unopenedByRoll = `current_since IS NULL AND EXISTS (SELECT FROM seckill.scope_allocation WHERE activity_id = $1 AND sku_id = $2 AND successor = $3)`

// CheckAdjustment makes the checks of [Store.BeginAdjustment], and changes nothing.
func (s *Store) CheckAdjustment(ctx context.Context, r transfer.SupplyRequest) error {
	return failed("check the stock adjustment", checkAdjustment(ctx, s.pool, r))
}

var errUnopened = fmt.Errorf("%w: the roll to this version is not finished", transfer.ErrSupplyRefused)

func checkAdjustment(ctx context.Context, db querier, r transfer.SupplyRequest) error {
	var successor int64
	var repeated, unopened, reference bool
	err := db.QueryRow(ctx, `
		SELECT coalesce(successor, 0), EXISTS (SELECT FROM seckill.stock_supply WHERE `+ofVersion+` AND request_id = $4),
		       `+unopenedByRoll+`, (`+referenceStock+`)
		FROM seckill.scope_allocation WHERE `+ofVersion, versionArgs(r.Key, r.ID)...).Scan(&successor, &repeated, &unopened, &reference)

	switch {
	case err != nil:
		return err
	case successor != 0:
		return transfer.RefuseSupply(texts.Say("supply.rolling", "activity", r.Key.ActivityID, "next", successor))
	case unopened: // resumed by hand; the shop may have no total for it yet
		return transfer.RefuseSupplyAs(errUnopened, texts.Say("supply.unopened"))
	case repeated:
		return transfer.RefuseSupply(texts.Say("supply.just_started"))
	case r.Units > 0 && reference:
		return mayRaiseReferenceStock(ctx, db)
	default:
		return nil
	}
}

// BeginAdjustment puts the rows of a stock adjustment into the journal. For an addition, the same transaction raises the total
// in shop.stock, which needs seckill_operator. The caller checks that any other stock table has the units.
// A request without units only writes its rows.
func (s *Store) BeginAdjustment(ctx context.Context, r transfer.SupplyRequest, rows []transfer.Transfer) error {
	return s.change(ctx, "adjust the stock", func(tx pgx.Tx) error {
		if err := markAdjusted(ctx, tx, r.Key); err != nil {
			return err
		}
		if err := checkAdjustment(ctx, tx, r); err != nil {
			return err
		}
		if err := withdrawWithheld(ctx, tx, r); err != nil {
			return err
		}
		if err := beginRows(ctx, tx, rows); err != nil || r.Units <= 0 {
			return err
		}

		stock, reference, err := readStock(ctx, tx, r.Key)
		if err != nil || !reference {
			return err
		}

		units := r.Units
		if !slices.ContainsFunc(rows, transfer.Transfer.Open) { // recovered after a restore: the total may have been raised again
			units = min(units, stock.Quota-stock.Row.Total)
		}
		return raiseReferenceStock(ctx, tx, r.Key, max(units, 0)) // last, because orders wait for this row
	})
}

// readStock also reports whether the stock table is shop.stock.
func readStock(ctx context.Context, tx pgx.Tx, v reservation.VersionID) (_ VersionStock, reference bool, _ error) {
	if err := tx.QueryRow(ctx, referenceStock).Scan(&reference); err != nil {
		return VersionStock{}, false, err
	}

	stocks, err := readStocks(ctx, tx, []reservation.VersionID{v})
	return stocks[v], reference, err
}

// markAdjusted locks the version. The 0 keeps an older daemon from recounting it.
func markAdjusted(ctx context.Context, tx pgx.Tx, v reservation.VersionID) error {
	_, err := tx.Exec(ctx, `UPDATE seckill.scope_allocation SET allocated = coalesce(allocated, total), total = 0 WHERE `+ofVersion, versionArgs(v)...)
	return err
}

func beginRows(ctx context.Context, tx pgx.Tx, rows []transfer.Transfer) error {
	for _, row := range rows {
		if err := beginRow(ctx, tx, row); err != nil {
			return err
		}
	}
	return nil
}

func beginRow(ctx context.Context, tx pgx.Tx, t transfer.Transfer) error {
	booked := transfer.Supplied([]transfer.Transfer{t})
	tag, err := tx.Exec(ctx, `UPDATE seckill.scope SET added = added + $5, withdrawn = withdrawn + $6
		WHERE `+ofVersion+` AND bucket_id = $4 AND state IN ('ACTIVE', 'PAUSED') AND held_at IS NULL`, versionArgs(t.Key, t.Scope().Bucket, max(booked, 0), max(-booked, 0))...)
	if err != nil {
		return err
	}
	if tag.RowsAffected() == 0 {
		return transfer.RefuseSupply(texts.Say("supply.just_closed", "bucket", t.Scope().Bucket))
	}
	if err := insertAdjustment(ctx, tx, t); err != nil {
		return err
	}
	detail := map[string]any{"units": t.Units(), "request_id": t.RequestID}
	return addAudit(ctx, tx, AuditEntry{Actor: t.CreatedBy, Action: "supply_begun", Scope: t.Scope().Tag(), Subject: t.ID, Reason: t.Reason, Detail: detail})
}

func insertAdjustment(ctx context.Context, tx pgx.Tx, t transfer.Transfer) error {
	_, err := tx.Exec(ctx, `
		INSERT INTO seckill.stock_supply (activity_id, sku_id, activity_version, bucket_id, supply_id, amount, booked, state,
		                                  request_id, refund_of, reason, created_by)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, nullif($10, ''), $11, $12)`,
		versionArgs(t.Key, t.Scope().Bucket, t.ID, t.Units(), t.Booked, t.State, t.RequestID, t.RefundOf, storable(t.Reason), storable(t.CreatedBy))...)
	return err
}

// BookWithdrawal is part of [transfer.Journal].
func (s *Store) BookWithdrawal(ctx context.Context, w transfer.Transfer, out int64) error {
	return s.change(ctx, "book the withdrawal", func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, lockOfVersion, versionArgs(w.Key)...); err != nil {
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

// lowerTotal returns how many of the units no order has, and takes those out of shop.stock. An adopter lowers the total afterwards.
func lowerTotal(ctx context.Context, tx pgx.Tx, w transfer.Transfer, units int64) (lowered int64, _ error) {
	stock, reference, err := readStock(ctx, tx, w.Key)
	if err != nil {
		return 0, err
	}
	orders, err := ordersHoldingUnits(ctx, tx, w.Key)
	if err != nil || !reference {
		unsold := max(stock.Quota-orders, 0)
		return min(units, unsold), err
	}

	// Somebody else may have taken units out of the total already. But beside withheld units the total must fall,
	// or the rule would restore as many as are withdrawn.
	var gone int64
	if stock.HasRow && stock.Withheld <= 0 {
		missing := max(stock.Quota-stock.Row.Total, 0)
		gone = min(missing, units)
	}

	if gone < units {
		err = tx.QueryRow(ctx, `SELECT seckill.lower_reference_stock($1, $2)`, w.ID, units-gone).Scan(&lowered)
	}
	return gone + lowered, err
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

// AdjustedVersions lists the live versions whose quota has been adjusted, and that are not closed. Stored rows that have withheld
// or restored units do not count.
func (s *Store) AdjustedVersions(ctx context.Context) ([]servicehealth.AdjustedVersion, error) {
	return collect(ctx, s, "list the versions with stock adjustments", pgx.RowToStructByPos[servicehealth.AdjustedVersion], `
		SELECT v.activity_id, v.sku_id, v.activity_version, a.total - a.allocated + w.withdrawn, w.withdrawn, a.total, j.unfinished, j.by_operators
		FROM (SELECT activity_id, sku_id, activity_version, sum(withdrawn)::bigint AS withdrawn FROM seckill.scope
		      WHERE retention_until > least(statement_timestamp(), $1) GROUP BY 1, 2, 3 HAVING bool_or(state <> 'CLOSED')) AS v
		CROSS JOIN LATERAL (SELECT allocated, (SELECT units + withheld FROM seckill.quota_of(a)) AS total FROM seckill.scope_allocation AS a
			WHERE (activity_id, sku_id, activity_version) = (v.activity_id, v.sku_id, v.activity_version) AND allocated IS NOT NULL OFFSET 0) AS a
		CROSS JOIN LATERAL (
			SELECT count(*) FILTER (WHERE state IN ('PLANNED', 'OUT') AND kind IN ('supply', 'carried')) AS unfinished,
			       coalesce(sum(booked) FILTER (WHERE amount < 0 AND kind IN ('withheld', 'followed')), 0)::bigint AS withheld,
			       coalesce(sum(-sign(amount) * booked) FILTER (WHERE kind = 'supply' AND (amount < 0 OR refund_of IS NOT NULL)), 0)::bigint AS by_operators
			FROM seckill.stock_supply WHERE (activity_id, sku_id, activity_version) = (v.activity_id, v.sku_id, v.activity_version)) AS j
		CROSS JOIN LATERAL (SELECT v.withdrawn - j.withheld AS withdrawn) AS w
		WHERE a.total <> a.allocated OR w.withdrawn > 0 OR j.unfinished > 0 ORDER BY 1, 2, 3`, time.Now())
}
