//go:build integration

package reselling_test

import (
	"reflect"
	"testing"

	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// A count and the store read the same sale in different ways. Version 1 has a late payment, and version 2 an order.
func TestAllLoadersGiveTheLedgerTheSameFacts(t *testing.T) {
	const closed = `UPDATE seckill.scope SET state = 'CLOSED';`

	view := func(columns string) string {
		return `DELETE FROM seckill.reference_version; UPDATE seckill.scope_allocation SET stock_layout = NULL; DROP VIEW seckill.stock_evidence;
			CREATE VIEW seckill.stock_evidence AS SELECT activity_id, sku_id, ` + columns + ` FROM shop.stock GROUP BY 1, 2;
			GRANT SELECT ON seckill.stock_evidence TO PUBLIC`
	}
	const sums = ` AS activity_version, sum(total)::bigint AS total, sum(sold)::bigint AS sold`

	for name, c := range map[string]struct {
		shop   string
		served bool // version 2 has a row
	}{
		"a row per version":               {`SELECT`, true},
		"the old row is reset":            {`UPDATE shop.stock SET total = 0, sold = 0 WHERE sold > 1`, true},
		"both are reset after the sale":   {closed + `UPDATE shop.stock SET total = 0, sold = 0`, false},
		"the new row is missing":          {`UPDATE shop.stock SET sku_id = 'other' WHERE sold = 1`, false},
		"one row under the first version": {view("min(activity_version)" + sums), true},
		"one row under the last version":  {view("max(activity_version)" + sums), true},
		"only the free units":             {view("sum(total - sold) AS free"), true},
	} {
		t.Run(name, func(t *testing.T) {
			s, late, next := rolledWithCancelled(t)
			s.buy(next, "kim")
			s.pay(late[0])
			s.sql(c.shop)

			offers, err := s.keeper().Counter().Offers(t.Context(), stockcount.OfferAsk{VersionID: next.VersionID()})
			s.must(err)
			stored, err := s.postgres.Chain(t.Context(), next.VersionID())
			s.must(err)

			if counted := offers[0].Chain; len(stored) != 2 || !reflect.DeepEqual(counted, stored) {
				t.Errorf("counted %+v, but the store has %+v", counted, stored)
			}
			s.equal("the count has a row", offers[0].HasRow, c.served)

			if c.served {
				rows, err := s.postgres.StockRows(t.Context(), []reservation.VersionID{next.VersionID()})
				s.must(err)
				s.equal("the store has a row", len(rows.Serving), 1)
			}
		})
	}
}
