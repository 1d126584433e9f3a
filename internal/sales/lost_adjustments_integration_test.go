//go:build integration

package sales_test

import "testing"

func TestRepeatingAnAdditionThatARestoreUndidAddsItsUnitsOnce(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		ownTable    bool
		totalBefore int64
	}{
		"shop.stock":                         {totalBefore: 20},
		"shop.stock, partly raised manually": {totalBefore: 23},
		"the shop's own table":               {ownTable: true, totalBefore: 20},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newAdjustmentBench(t, 2)
			b.adjustment(10)
			b.adjustment(-2)
			b.exec(`DELETE FROM seckill.stock_supply; UPDATE seckill.scope SET added = 0, withdrawn = 0`)
			b.exec(`UPDATE shop.stock SET total = $1`, c.totalBefore)
			b.wantSumFindings("allocation_mismatch")
			b.wantRefusal(b.request(10), "--add 8 ")
			repeat := b.request(8)
			if c.ownTable {
				b.adoptStock()
				b.wantRefusal(repeat, "has 20 free, which is 8 too few")
				b.exec(`UPDATE shop.stock SET total = 28`)
			}
			for _, repeat.DryRun = range []bool{true, false, false} {
				done, err := b.Adjustment(t.Context(), repeat)
				if err != nil || done.Units != 8 || done.Total != 28 || done.Available != 28 || done.Recovered == done.Repeated {
					t.Fatalf("dry run %t: %+v, %v", repeat.DryRun, done, err)
				}
			}
			b.wantUnits(28, 14, 14)
			b.wantSumFindings()
		})
	}
}
