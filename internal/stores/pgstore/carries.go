package pgstore

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// Leftover is the units of a rolled version whose orders were cancelled or deleted. Nobody can buy them there.
type Leftover struct {
	ledger.Carry
	From      reservation.VersionID
	To        reservation.VersionID // the version at the end of the rolls; it is on sale
	Reference bool                  // the stock table is shop.stock, so the units can be moved there too
	Serial    int64                 // see [Doubt]
	Kept      int64                 // all units of the rolled version, sold or not; each carry lowers it
}

// Leftovers lists the carries of the ledger's plans for the versions on sale. If any are given, it counts only those.
func (s *Store) Leftovers(ctx context.Context, only ...reservation.VersionID) (found []Leftover, _ error) {
	var covering reservation.Selection
	if len(only) > 0 {
		covering = stockcount.Covering(only)
	}

	chains, err := readChains(ctx, s.pool, covering.ActivityID, covering.SKUID)
	if err == nil {
		chains = slices.DeleteFunc(chains, func(c *chain) bool {
			return !c.onSale || !c.MayCarry() || (len(only) > 0 && !slices.Contains(only, c.last))
		})
		err = countOrders(ctx, s.pool, chains)
	}
	if err != nil {
		return nil, failed("look for units that rolls have left behind", err)
	}

	for _, c := range chains {
		for _, carry := range c.Carries() {
			rolled := c.Find(carry.Version)
			found = append(found, Leftover{
				Carry: carry, From: c.id(carry.Version), To: c.last,
				Reference: rolled.Layout == ledger.ReferenceLayout, Serial: c.added + 1, Kept: rolled.Kept,
			})
		}
	}
	return found, nil
}

// Doubt is free units of a version's row that stay off sale, because late payments may have used them.
type Doubt struct {
	Version reservation.VersionID
	Units   int64
	// Serial rises with each addition to the version. In the reason of an advised command, it tells a new count from a rerun.
	Serial int64
}

// Doubts lists the doubtful units of all versions on sale.
func (s *Store) Doubts(ctx context.Context) (found []Doubt, _ error) {
	chains, err := chainsOnSale(ctx, s.pool, "", "", func(c ledger.Chain) bool { return c.AffectedByRoll() && c.MayDoubt() })
	if err != nil {
		return nil, failed("look for units that late payments may have used", err)
	}

	for _, c := range chains {
		if units := c.Doubtful(); units > 0 {
			found = append(found, Doubt{c.last, units, c.added + 1})
		}
	}
	return found, nil
}

// LeftBehind is units of the quota that a roll has left off sale, and that the shop has free again.
type LeftBehind struct {
	Version reservation.VersionID // on sale
	Units   int64
	Serial  int64 // see [Doubt]
}

// LeftBehind lists [ledger.Chain.LeftBehind] for all versions on sale.
func (s *Store) LeftBehind(ctx context.Context) (found []LeftBehind, _ error) {
	const action = "look for withheld units that rolls have left behind"

	chains, err := chainsOnSale(ctx, s.pool, "", "", ledger.Chain.MayHaveLeftBehind)
	if err != nil || len(chains) == 0 {
		return nil, failed(action, err)
	}

	added := map[*chain]map[int64]int64{}
	err = inBatches(ctx, s.pool, chains, func(c *chain, batch *pgx.Batch) {
		added[c] = map[int64]int64{}
		queued := batch.Queue(`SELECT activity_version, sum(booked)::bigint FROM seckill.stock_supply
			WHERE activity_id = $1 AND sku_id = $2 AND activity_version >= $3 AND kind = 'supply' AND amount > 0 AND refund_of IS NULL
			GROUP BY 1`, versionArgs(c.id(c.Chain[0].Number))...)

		var version, units int64
		eachRow(queued, []any{&version, &units}, func() { added[c][version] = units })
	})
	if err != nil {
		return nil, failed(action, err)
	}

	for _, c := range chains {
		if units := c.LeftBehind(added[c]); units > 0 {
			found = append(found, LeftBehind{c.last, units, c.added + 1})
		}
	}

	return found, nil
}

// chainsOnSale returns the counted chains that are on sale, and for whose rows wanted holds.
func chainsOnSale(ctx context.Context, db batchQuerier, activityID, skuID string, wanted func(ledger.Chain) bool) ([]*chain, error) {
	chains, err := readChains(ctx, db, activityID, skuID)
	if err != nil {
		return nil, err
	}

	chains = slices.DeleteFunc(chains, func(c *chain) bool { return !c.onSale || !wanted(c.Chain) })
	return chains, countOrders(ctx, db, chains)
}

// explainAddition asks the ledger where added units come from, and refuses more than a named version has left. Only one
// version can be at the end of a chain, so the lock of that one keeps two stock adjustments apart.
func (stock *adjustable) explainAddition(ctx context.Context, db batchQuerier, r transfer.SupplyRequest) error {
	chains, err := chainsOnSale(ctx, db, r.Key.ActivityID, r.Key.SKUID, func(c ledger.Chain) bool { return c.Last().Number == r.Key.Version })
	if err != nil {
		return err
	}
	var joined ledger.Chain
	if len(chains) > 0 {
		joined = chains[0].Chain
	}

	stock.overdraft = joined.SettledOverdraft()
	if r.From == nil {
		stock.addition = joined.Add(r.Units)
		return nil
	}

	stock.carries = joined.Carries()
	stock.addition = joined.AddFrom(ledger.Move{Version: *r.From, Units: r.Units})
	if left := stock.addition.Units(); left < r.Units {
		return fmt.Errorf("%w: version %d has %d units left for version %d, not %d: see `reconciler status` for the steps and tasks that come first",
			transfer.ErrSupplyRefused, *r.From, left, r.Key.Version, r.Units)
	}
	if stock.addition.Followed == 0 {
		return nil
	}

	// Any other shop has confirmed the units by moving its totals.
	if stock.addition.InOldRow > 0 && !strings.HasPrefix(r.Reason, countedPrefix) {
		if err := refuseOutdated(ctx, db, r); err != nil {
			return err
		}
	}

	return refuseRerun(ctx, db, r)
}

// countedPrefix begins the reason of each command that `status` advises after a count.
const countedPrefix = "counted"

// refuseOutdated keeps a command from taking unproven units in place of those that the daemon or a colleague has moved.
func refuseOutdated(ctx context.Context, db batchQuerier, r transfer.SupplyRequest) error {
	var moved bool
	err := db.QueryRow(ctx, `SELECT EXISTS (SELECT FROM seckill.stock_supply WHERE `+ofVersion+` AND kind IN ('carried', 'followed') AND amount > 0)`,
		versionArgs(r.Key)...).Scan(&moved)
	if err != nil || !moved {
		return err
	}

	return fmt.Errorf("%w: version %d has 0 units left that a cancelled order explains: count the goods, "+
		"and if %d units are in stock besides those on sale, use a --reason that begins with %q", transfer.ErrSupplyRefused, *r.From, r.Units, countedPrefix)
}

// refuseRerun keeps a repeated command from going on to unproven units, which nobody may have counted.
func refuseRerun(ctx context.Context, db batchQuerier, r transfer.SupplyRequest) error {
	var rerun bool
	err := db.QueryRow(ctx, `SELECT EXISTS (
		SELECT FROM seckill.stock_supply WHERE `+ofVersion+` AND kind IN ('carried', 'followed') AND reason = $4
		GROUP BY request_id HAVING sum(amount) = $5::bigint)`, versionArgs(r.Key, storable(r.Reason), r.Units)...).Scan(&rerun)
	if err != nil || !rerun {
		return err
	}

	return fmt.Errorf("%w: %d units were already added with this reason, and no cancelled order of version %d explains as many more: "+
		"count the goods, and if the units are in stock besides those on sale, use a different --reason", transfer.ErrSupplyRefused, r.Units, *r.From)
}

// beginAdded records the rows of an adjustment under the kinds that the ledger has found, and takes the carried units from
// their versions.
func beginAdded(ctx context.Context, tx pgx.Tx, v reservation.VersionID, rows []transfer.Transfer, a ledger.Addition) error {
	for _, m := range a.Carries {
		var carried []transfer.Transfer
		carried, rows = splitRows(rows, m.Units, transfer.Carried)
		if err := beginCarried(ctx, tx, v, m.Version, carried); err != nil {
			return err
		}
	}

	followed, rest := splitRows(rows, a.Followed, transfer.Followed)
	for _, row := range slices.Concat(followed, rest) {
		if err := beginRow(ctx, tx, row, nil); err != nil {
			return err
		}
	}
	return nil
}

// beginCarried records rows whose units move between v and a rolled version.
func beginCarried(ctx context.Context, tx pgx.Tx, v reservation.VersionID, rolled int64, rows []transfer.Transfer) error {
	for _, row := range rows {
		if err := beginRow(ctx, tx, row, &rolled); err != nil {
			return err
		}
	}

	v.Version = rolled
	return changeKept(ctx, tx, v, -transfer.Supplied(rows))
}

// splitRows gives a kind to the first added units of the rows. It cannot divide a row that was
// recovered after a restore, because Redis already has its marker.
func splitRows(rows []transfer.Transfer, units int64, kind transfer.SupplyKind) (first, rest []transfer.Transfer) {
	for _, row := range rows {
		if row.Kind == transfer.Carried { // as the planner marks all rows of `--from-version`
			row.Kind = ""
		}
		taken := min(row.Units(), units)
		if taken <= 0 || (taken < row.Amount && !row.Open()) {
			rest = append(rest, row)
			continue
		}

		if taken < row.Amount {
			other := row
			other.ID = transfer.NewID()
			other.Amount -= taken
			other.Booked -= taken
			rest = append(rest, other)
		}

		row.Kind = kind
		row.Amount = taken
		row.Booked = taken
		first = append(first, row)
		units -= taken
	}
	return first, rest
}

// moveReferenceStock moves free units from a rolled version's row of shop.stock to that of v.
func moveReferenceStock(ctx context.Context, tx pgx.Tx, v reservation.VersionID, rolled, units int64) error {
	if units == 0 {
		return nil
	}

	var moved bool
	err := tx.QueryRow(ctx, `SELECT seckill.carry_reference_stock($1, $2, $3, $4, $5)`, v.ActivityID, v.SKUID, rolled, v.Version, units).Scan(&moved)
	if err == nil && !moved {
		return fmt.Errorf("%w: a payment has just taken units of version %d", transfer.ErrSupplyRefused, rolled)
	}
	return err
}
