package pgstore

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
)

// CreateReferenceStock gives a version its row in shop.stock, unless it has one or the stock table
// is an adopter's. It needs seckill_operator.
func (s *Store) CreateReferenceStock(ctx context.Context, v reservation.Version) error {
	return s.write(ctx, "create the version's stock in shop.stock", func(tx pgx.Tx) error {
		var installed bool
		if err := tx.QueryRow(ctx, referenceStock).Scan(&installed); err != nil || !installed {
			return err
		}
		_, err := tx.Exec(ctx, `
			INSERT INTO shop.stock (activity_id, sku_id, activity_version, total) VALUES ($1, $2, $3, $4)
			ON CONFLICT DO NOTHING`, v.ActivityID, v.SKUID, v.Version, v.Total)
		return err
	})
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
