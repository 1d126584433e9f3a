//go:build integration

package main

import (
	"fmt"
	"testing"
)

// newOneRowShop returns a [stockShop] with the recommended view.
func newOneRowShop(t *testing.T) *stockShop {
	t.Helper()

	s := newStockShop(t)
	s.sql(`CREATE OR REPLACE VIEW seckill.stock_evidence AS SELECT act AS activity_id, sku AS sku_id,
		(SELECT max(activity_version) FROM seckill.scope_allocation WHERE (activity_id, sku_id) = (act, sku)) AS activity_version, total, sold FROM public.stock`)

	return s
}

func (s *stockShop) startSecondRound(units int) {
	s.t.Helper()

	s.run(exitDone, "sale close $SKU --version 1")
	s.run(exitDone, fmt.Sprintf("sale create $SKU --version 2 --total %d --starts now --ends +1h", units))
	s.sql(keepOneRow, 1)
	s.version = 2
}

// Of 10 units, version 1 sells 3 and version 2 sells 1. Two more leave the shelf, and then two are delivered.
func TestADeliveryToAnInheritedRowRestoresExactlyTheWithheldUnits(t *testing.T) {
	t.Parallel()

	for name, c := range map[string]struct {
		rolls       bool
		total, sold int
	}{
		"a write-off in a second round":          {total: 8, sold: 4},
		"sales by staff in a second round":       {total: 10, sold: 6},
		"a write-off before a retention ends":    {rolls: true, total: 8, sold: 4},
		"sales by staff before a retention ends": {rolls: true, total: 10, sold: 6},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := newOneRowShop(t)
			s.sell(3)
			if c.rolls {
				s.open()
			} else {
				s.startSecondRound(7)
			}
			s.sell(1)

			const supply = "sale supply $SKU --version 2 --reason counted "
			s.sql(`UPDATE stock SET total = $1, sold = $2`, c.total, c.sold)
			s.run(exitDrift, "reconcile --output json", fmt.Sprintf("its total is %d, and %d are sold", c.total, c.sold))
			s.run(exitDone, supply+"--follow")
			s.run(exitDone, "report sale $ACTIVITY --output json", `"sold": 4`, `"left": 4`)

			s.sql(`UPDATE seckill.scope SET starts_at = now() - interval '9 days', ends_at = now() - interval '8 days',
				retention_until = now() - interval '1 day' WHERE activity_version = 1`)
			s.sql(`UPDATE stock SET total = total + 2`)

			s.run(exitFailed, supply+"--add 1", "has 6 free, which is 1 too few") // the withheld units come first
			s.run(exitDone, supply+"--follow")
			s.wantStock(s.at(2, 0), "ACTIVE", 6, 1)
			s.run(exitDone, supply+"--withdraw 1", "Lower your stock by 1 now")
		})
	}
}

func TestAViewThatOnlyJoinsTheRegistryNeedsARowPerVersion(t *testing.T) {
	t.Parallel()

	s := newStockShop(t)
	s.sql(`CREATE OR REPLACE VIEW seckill.stock_evidence AS SELECT act AS activity_id, sku AS sku_id, v AS activity_version, s.total, sold
		FROM public.stock AS s LEFT JOIN seckill.scope_allocation AS a ON (a.activity_id, a.sku_id, a.activity_version) = (act, sku, v)`)
	s.sell(2)
	s.roll(dropOldRow)

	s.sql(`INSERT INTO stock SELECT act, 'stocked', 3, 10, 0 FROM stock`)
	s.run(exitDone, "sale create $SKU --version 3 --total 10 --starts now --ends +1h --dry-run", "has no stock row")
}
