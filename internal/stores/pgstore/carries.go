package pgstore

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/ledger"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// Leftover is the units of a rolled version whose orders were cancelled or deleted. Nobody can buy them there.
type Leftover struct {
	ledger.Carry
	From      reservation.VersionID
	To        reservation.VersionID // the version at the end of the rolls; it is on sale
	Reference bool                  // the stock table is shop.stock, so the units can be moved there too
}

// Leftovers lists the carries of the ledger's plans for all versions on sale.
func (s *Store) Leftovers(ctx context.Context) ([]Leftover, error) {
	found, err := leftovers(ctx, s.pool, "", "")
	return found, failed("look for units that rolls have left behind", err)
}

func leftovers(ctx context.Context, db batchQuerier, activityID, skuID string) (found []Leftover, _ error) {
	chains, err := readChains(ctx, db, activityID, skuID)
	if err != nil {
		return nil, err
	}
	chains = slices.DeleteFunc(chains, func(c *chain) bool { return !c.onSale || !c.MayCarry() })
	if err := countOrders(ctx, db, chains); err != nil {
		return nil, err
	}
	for _, c := range chains {
		for _, carry := range c.Carries() {
			found = append(found, Leftover{carry, c.id(carry.Version), c.last, c.Find(carry.Version).Layout == ledger.ReferenceLayout})
		}
	}
	return found, nil
}

// checkLeftover refuses more units than the rolled version has left for this one. Only one version can be at the end
// of its rolls, so the lock of that one keeps two stock adjustments apart.
func checkLeftover(ctx context.Context, db batchQuerier, r transfer.SupplyRequest) (l Leftover, _ error) {
	found, err := leftovers(ctx, db, r.Key.ActivityID, r.Key.SKUID)
	if err != nil {
		return l, err
	}
	if at := slices.IndexFunc(found, func(l Leftover) bool { return l.From.Version == *r.From && l.To == r.Key }); at >= 0 {
		l = found[at]
	}
	if l.Units < r.Units {
		return l, fmt.Errorf("%w: version %d has %d units left for version %d, not %d: see `reconciler status`",
			transfer.ErrSupplyRefused, *r.From, l.Units, r.Key.Version, r.Units)
	}
	return l, nil
}

// carry takes a stock adjustment's units from the rolled version. In shop.stock it also moves those that are still in the old row.
func carry(ctx context.Context, tx pgx.Tx, r transfer.SupplyRequest, l Leftover) error {
	inOldRow := min(r.Units, l.InOldRow())
	if err := changeKept(ctx, tx, l.From, -r.Units); err != nil || !l.Reference || inOldRow == 0 {
		return err
	}
	var moved bool
	err := tx.QueryRow(ctx, `SELECT seckill.carry_reference_stock($1, $2, $3, $4, $5)`, versionArgs(l.From, r.Key.Version, inOldRow)...).Scan(&moved)
	if err == nil && !moved {
		return fmt.Errorf("%w: a payment has just taken units of version %d", transfer.ErrSupplyRefused, l.From.Version)
	}
	return err
}
