package pgstore

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// CreateReferenceStock gives each version its row in shop.stock, unless it has one or the stock table
// is an adopter's. It needs seckill_operator.
func (s *Store) CreateReferenceStock(ctx context.Context, versions ...reservation.Version) error {
	return s.write(ctx, "create the version's stock in shop.stock", func(tx pgx.Tx) error {
		var installed bool
		if err := tx.QueryRow(ctx, referenceStock).Scan(&installed); err != nil || !installed {
			return err
		}
		var batch pgx.Batch
		for _, v := range versions {
			batch.Queue(`INSERT INTO shop.stock (activity_id, sku_id, activity_version, total) VALUES ($1, $2, $3, $4)
				ON CONFLICT DO NOTHING`, v.ActivityID, v.SKUID, v.Version, v.Total)
		}
		return tx.SendBatch(ctx, &batch).Close()
	})
}

// ErrNotOperator means that the login may not write the reference schema's stock.
var ErrNotOperator = errors.New("the login may not write shop.stock, so nothing was created: grant it seckill_operator")

// MayCreateReferenceStock returns [ErrNotOperator] if [Store.CreateReferenceStock] would be refused.
func (s *Store) MayCreateReferenceStock(ctx context.Context) error {
	var refused bool
	err := s.pool.QueryRow(ctx, referenceStock+` AND NOT EXISTS (
		SELECT FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
		WHERE (n.nspname, c.relname) = ('shop', 'stock') AND has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'INSERT'))`).Scan(&refused)
	if refused {
		return ErrNotOperator
	}
	return failed("read the login's rights on shop.stock", err)
}

// ErrNoStockRow means that the reference schema has no stock of a version.
var ErrNoStockRow = errors.New("shop.stock has no row of this version")

// referenceStock asks whether orders deduct from shop.stock.
const referenceStock = `SELECT seckill.reference_stock_counts()`

// HasReferenceStock reports whether the stock table is that of the reference schema.
// Otherwise it is the adopter's.
func (s *Store) HasReferenceStock(ctx context.Context) (bool, error) {
	var ours bool
	err := s.pool.QueryRow(ctx, referenceStock).Scan(&ours)
	return ours, failed("look for the reference schema", err)
}

// ShopStock is a version's stock in the shop's table.
type ShopStock struct {
	Reference   bool  // the table is shop.stock, which we keep up to date
	Visible     bool  // seckill.stock_evidence shows the version
	Total, Sold int64 // if Visible
	Registered  int64 // what Total should be: the registry's total, with all supplies and withheld units
}

// ShopStock reads a registered version's stock.
func (s *Store) ShopStock(ctx context.Context, v reservation.VersionID) (ShopStock, error) {
	stock, err := readShopStock(ctx, s.pool, v)
	return stock, failed("read the shop's stock of "+v.String(), err)
}

func readShopStock(ctx context.Context, db querier, v reservation.VersionID) (s ShopStock, err error) {
	err = db.QueryRow(ctx, referenceStock+`, to_regclass('seckill.stock_evidence') IS NOT NULL,
		       coalesce(allocated, total) + withheld + total_offset + (SELECT sum(added - withdrawn)::bigint FROM seckill.scope WHERE `+ofVersion+`)
		FROM seckill.scope_allocation WHERE `+ofVersion, versionArgs(v)...).Scan(&s.Reference, &s.Visible, &s.Registered)
	if err == nil && s.Visible {
		err = db.QueryRow(ctx, `SELECT count(*) > 0, coalesce(sum(total), 0)::bigint, coalesce(sum(sold), 0)::bigint
			FROM seckill.stock_evidence WHERE `+ofVersion, versionArgs(v)...).Scan(&s.Visible, &s.Total, &s.Sold)
	}
	return s, err
}

// StockCapped reports whether an adopter's stock row has nothing left to sell. known is false
// without a row in seckill.stock_evidence.
func (s *Store) StockCapped(ctx context.Context, v reservation.VersionID) (capped, known bool, err error) {
	const action = "read the stock of the old version"
	if err := s.pool.QueryRow(ctx, `SELECT to_regclass('seckill.stock_evidence') IS NOT NULL`).Scan(&known); err != nil || !known {
		return false, false, failed(action, err)
	}
	err = s.pool.QueryRow(ctx, `SELECT total <= sold FROM seckill.stock_evidence
		WHERE activity_id = $1 AND sku_id = $2 AND activity_version = $3`, v.ActivityID, v.SKUID, v.Version).Scan(&capped)
	if errors.Is(err, pgx.ErrNoRows) {
		return false, false, nil
	}
	return capped, true, failed(action, err)
}

func raiseReferenceStock(ctx context.Context, tx pgx.Tx, v reservation.VersionID, units int64) error {
	tag, err := tx.Exec(ctx, `UPDATE shop.stock SET total = total + $4 WHERE `+ofVersion, versionArgs(v, units)...)
	if err == nil && tag.RowsAffected() == 0 {
		return fmt.Errorf("%w: %w", transfer.ErrSupplyRefused, ErrNoStockRow)
	}
	return err
}

// mayRaiseReferenceStock refuses a login without the right. The daemon's role lacks it on purpose,
// because that total is the last guard against overselling.
func mayRaiseReferenceStock(ctx context.Context, db querier) error {
	var allowed bool
	err := db.QueryRow(ctx, `SELECT has_table_privilege(oid, 'UPDATE') FROM pg_class WHERE relname = 'stock' AND relnamespace = 'shop'::regnamespace`).Scan(&allowed)
	if err != nil || allowed {
		return err
	}
	return fmt.Errorf("%w: adding to shop.stock needs a login that is a member of seckill_operator", transfer.ErrSupplyRefused)
}
