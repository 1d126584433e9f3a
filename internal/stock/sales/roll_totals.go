package sales

import (
	"context"
	"errors"

	"github.com/seckill/reconciler/reservation"
)

// addTotals tells a shop with its own stock table which totals to write. The roll is prepared even if they cannot be read.
func (m *Manager) addTotals(ctx context.Context, r Roll, old []ending, prepared []RolledSKU) {
	readings, err := m.postgres.PreparedRolls(ctx, r.after(old))
	chains, chainsErr := m.postgres.OwnStockChains(ctx, r.ActivityID, "")
	if err = errors.Join(err, chainsErr); err != nil {
		r.notef("the totals for your stock table are unknown: %v. To see them, roll again with --prepare", err)
		return
	}

	sharesRow := map[reservation.VersionID]bool{}
	for _, c := range chains {
		sharesRow[c.Newest] = c.SharedBeforeLastRoll()
	}

	for i, next := range r.after(old) {
		if !sharesRow[next] {
			prepared[i].Totals = readings[old[i].last.VersionID].Totals()
		}
	}
}

// recordLayouts records what the shop has done with its rows, and warns if it has gained or lost units on the way.
func (m *Manager) recordLayouts(ctx context.Context, r Roll, old []ending) error {
	readings, err := m.postgres.RecordLayouts(ctx, r.after(old))
	if err != nil {
		if ctx.Err() != nil {
			return err
		}
		r.notef("the stock layout is not recorded: %v. Version %d opens anyway. With your own stock table, state the layout with `reconciler scope roll --activity %s --stock-layout LAYOUT`",
			err, r.To, r.ActivityID)
	}

	for _, v := range old {
		rows := readings[v.last.VersionID]
		if change := rows.TotalsChange(); change != 0 {
			r.notef("SKU %s: the sum of the totals in your stock table has changed by %+d during the roll, from %d to %d. Unless the goods have changed too, set the total of version %d to %d",
				v.last.SKUID, change, rows.Closed.Total, rows.Closed.Total+change, r.To, max(rows.New.Total-change, 0))
		}
	}
	return nil
}
