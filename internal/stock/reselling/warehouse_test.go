package reselling_test

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/devstack/saletest"
	"github.com/seckill/reconciler/internal/stock/reselling"
)

// The columns of the stock view's two forms.
const (
	counterColumns = `total, sold, (SELECT max(activity_version) FROM seckill.scope_allocation) AS activity_version`
	freeColumn     = `total - sold AS free`
)

// newWarehouse is a sale whose one stock row has so many goods. It counts the sales of all versions, and regular orders.
func newWarehouse(t *testing.T, quota, goods int64, columns string) *sale {
	t.Helper()

	s := newSelling(t, quota)
	s.sql(`DELETE FROM seckill.reference_version; ALTER TABLE shop.stock DROP CONSTRAINT stock_check;
		CREATE TABLE shop.warehouse (goods bigint, regular bigint)`)
	s.sql(`INSERT INTO shop.warehouse VALUES ($1, 0)`, goods)
	s.showStock(columns)

	return s
}

func (s *sale) showStock(columns string) {
	s.t.Helper()
	s.sql(`DROP VIEW seckill.stock_evidence;
		CREATE VIEW seckill.stock_evidence AS SELECT activity_id, sku_id, ` + columns + ` FROM (
			SELECT activity_id, sku_id, goods AS total, sum(sold) + regular AS sold FROM shop.stock, shop.warehouse GROUP BY 1, 2, goods, regular) AS stock;
		GRANT SELECT ON seckill.stock_evidence TO seckill_daemon`)
}

// startNextRound sells some units, closes the version, and opens another.
func (s *sale) startNextRound(sold int, quota int64) {
	s.t.Helper()

	for i := range sold {
		s.buy(s.scope, fmt.Sprint("early", i))
	}
	s.sql(`UPDATE seckill.scope SET state = 'CLOSED'`)

	s.scope.Version++
	saletest.Open(s.t, s.url, s.db, s.redis.Writer(), s.scope, quota)
}

// All 24 orders of a sale become inactive, and the default limit is 20. Without a restock, the order view is wrong.
func TestOnlyARowThatShowsTheRestockWaivesMaxReturn(t *testing.T) {
	t.Parallel()

	for name, c := range map[string]struct {
		columns                string
		surplus                int64
		secondRound, restocked bool
		returned               int64
	}{
		"counter, second round":             {counterColumns, 400, true, true, 24},
		"counter, second round, wrong view": {counterColumns, 400, true, false, 20},
		"free":                              {freeColumn, 0, false, true, 24},
		"free, wrong view":                  {freeColumn, 0, false, false, 0},
		"surplus":                           {freeColumn, 1, false, true, 20},
		"surplus, wrong view":               {freeColumn, 400, false, false, 20},
		"surplus, second round, wrong view": {freeColumn, 400, true, false, 20},
	} {
		t.Run(name, func(t *testing.T) {
			s := newWarehouse(t, 24, 24+c.surplus, c.columns)
			if c.secondRound {
				s.startNextRound(7, 24)
			}

			if buyers := s.sell(24); c.restocked {
				s.cancel(buyers...)
			} else {
				s.refund(buyers...)
			}

			out := s.twice()
			s.must(out.Err)
			s.equal("available", s.available(), c.returned)
			s.equal("halted", out.Count(reselling.ReasonMaxReturn) > 0, c.returned == 20)
			s.equal("a task is open", len(s.tasks()) > 0, c.returned < 24)
		})
	}
}

// All 24 orders are cancelled and restocked, which is more than any of these limits allows.
func TestRaisingMaxReturnKeepsItsWaiver(t *testing.T) {
	t.Parallel()

	for limit, returned := range map[config.MaxReturn]int64{
		{Percent: 90, Min: 20, Window: 10 * time.Minute}: 24,
		{Percent: 50, Min: 21, Window: 10 * time.Minute}: 24,
		{Percent: 50, Min: 20, Window: 9 * time.Minute}:  24,
		{Percent: 90, Min: 19, Window: 10 * time.Minute}: 21,
		{Percent: 49, Min: 22, Window: 10 * time.Minute}: 22,
		{Percent: 50, Min: 20, Window: time.Hour}:        20,
	} {
		t.Run(fmt.Sprint(limit), func(t *testing.T) {
			s := newWarehouse(t, 24, 24, freeColumn)
			s.settings.Returns.MaxReturn = limit
			s.cancel(s.sell(24)...)

			s.must(s.twice().Err)
			s.equal("available", s.available(), returned)
			s.equal("a task is open", len(s.tasks()) > 0, returned < 24)
		})
	}
}

// The daemon watches a sale of 24 units, whose orders all become inactive around a restart.
func TestTheTallyDecidesWhatTheDifferenceCannot(t *testing.T) {
	t.Parallel()

	const (
		delivery     = `UPDATE shop.warehouse SET goods = goods + 100`
		regularOrder = `UPDATE shop.warehouse SET regular = regular + 1`
	)

	for name, c := range map[string]struct {
		columns          string
		reset, restocked bool
		earlier, during  string
		returned         int64
	}{
		"surplus":                           {columns: freeColumn, restocked: true, returned: 24},
		"surplus, wrong view":               {columns: freeColumn, returned: 20},
		"an earlier regular order":          {columns: freeColumn, restocked: true, earlier: regularOrder, returned: 24},
		"a regular order in the wave":       {columns: freeColumn, restocked: true, during: regularOrder, returned: 20},
		"an earlier delivery, a wrong view": {columns: freeColumn, earlier: delivery, returned: 20},
		"reset row":                         {columns: counterColumns, reset: true, restocked: true, returned: 24},
		"reset row, wrong view":             {columns: counterColumns, reset: true, returned: 20},
	} {
		t.Run(name, func(t *testing.T) {
			s := newWarehouse(t, 24, 400, c.columns)
			if c.reset {
				s.startNextRound(24, 24)
				s.sql(`UPDATE shop.stock SET sold = 0`)
			}
			s.must(s.sweep().Err)

			buyers := s.sell(24)
			s.sql(cmp.Or(c.earlier, `SELECT`))
			s.must(s.sweep().Err)

			if c.restocked {
				s.cancel(buyers...)
			} else {
				s.refund(buyers...)
			}
			s.sql(cmp.Or(c.during, `SELECT`))

			s.job = s.reseller()
			s.must(s.twice().Err)
			s.equal("available", s.available(), c.returned)
		})
	}
}

func TestTheTallyFollowsRegularOrdersBetweenTwoWaves(t *testing.T) {
	s := newWarehouse(t, 30, 400, freeColumn)
	buyers := s.sell(30)
	s.cancel(buyers[0])
	s.want(s.twice(), "returned=1", 1)

	s.sql(`UPDATE shop.warehouse SET regular = 50`)
	s.want(s.sweep(), "", 1)
	s.want(s.sweep(), "", 1)

	s.cancel(buyers[1:]...)
	s.want(s.twice(), "returned=29", 30)
}
