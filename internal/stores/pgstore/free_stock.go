package pgstore

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// queueCountWithFree counts a chain's orders, and reads its free units again in the same statement. Otherwise an order
// that commits in between would count on both sides, and pass for a surplus.
func (v stockView) queueCountWithFree(c *chain, batch *pgx.Batch) {
	sql := `SELECT stock.free, coalesce(n.version, -1), coalesce(n.active, 0), coalesce(n.cancelled, 0), coalesce(n.unknown, 0)
		FROM (SELECT (SELECT sum(total - sold)::bigint FROM ` + v.ofSKU("$1::text", "$2::text") + ` AS e WHERE activity_version = ANY ($3::bigint[])
		              GROUP BY activity_version ORDER BY activity_version DESC LIMIT 1) AS free) AS stock
		LEFT JOIN (` + countSQL + `) AS n (version, bucket, active, cancelled, unknown) ON true`

	batch.Queue(sql, c.countArgs()...).Query(func(rows pgx.Rows) error {
		var free *int64
		counts, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (n stockcount.OrderCount, err error) {
			err = row.Scan(&free, &n.Version, &n.Active, &n.Cancelled, &n.Unknown)
			return n, err
		})

		if free != nil {
			c.evidence.Rows[c.last.Version] = *ledger.FreeRow(*free)
		}
		c.join(counts)

		return err
	})
}

// FreeStock returns the unsold units of a stock row, and those of the reservations that have no claim yet. Both come
// from one snapshot, so an order that commits meanwhile is not counted on both sides.
func (s *Store) FreeStock(ctx context.Context, row reservation.VersionID, ids []string) (free int64, unclaimed []string, _ error) {
	action := "read the shop's free stock of " + row.String()
	view, err := describeStockView(ctx, s.pool)
	if err != nil {
		return 0, nil, failed(action, err)
	}

	err = s.pool.QueryRow(ctx, `
		SELECT (SELECT greatest(sum(total) - sum(sold), 0)::bigint FROM `+view.ofVersion()+`),
		       ARRAY(SELECT unnest($4::text[]) COLLATE "C"
		             EXCEPT SELECT reservation_id FROM seckill.reservation_claim WHERE reservation_id = ANY ($4))`,
		versionArgs(row, ids)...).Scan(&free, &unclaimed)
	return free, unclaimed, failed(action, err)
}

// checkSurplus refuses to add more new units than a view of the free units has beyond the unsold quota.
func checkSurplus(ctx context.Context, db batchQuerier, v reservation.VersionID, units, carried int64) error {
	newUnits := units - carried
	if newUnits <= 0 {
		return nil
	}

	chains, err := chainsOf(ctx, db, []reservation.VersionID{v}, ledger.Chain.ShowsFree)
	if err != nil {
		return err
	}

	// 12 orders for a quota of 10 leave a surplus of 2 only if the shop had their units, and not if it shows -2 free.
	free := chains[v].WholeRow(v.Version).Free()
	overdraft := max(-free, 0)
	if lacking := newUnits + overdraft - chains[v].Surplus(); lacking > 0 {
		return tooFewFreeError{free: free, lacking: lacking, fitting: max(units-lacking, carried)}
	}

	return nil
}

// tooFewFreeError is [ErrTotalNotRaised] for a row that lacks free units, whatever its total.
type tooFewFreeError struct{ free, lacking, fitting int64 }

func (e tooFewFreeError) Error() string {
	return fmt.Sprintf("%v: your table has %d free, which is %d too few for this addition and the sale's unsold units: "+
		"if more goods have arrived, enter them in your stock table first; %s", transfer.ErrSupplyRefused, e.free, e.lacking, whatFits(e.fitting))
}

// whatFits ends the refusal of an addition.
func whatFits(units int64) string {
	if units <= 0 {
		return "as the table stands, no unit can be added"
	}

	return fmt.Sprintf("as the table stands, at most --add %d fits", units)
}

func (tooFewFreeError) Unwrap() error { return ErrTotalNotRaised }
