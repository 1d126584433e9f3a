//go:build integration

package pgstore_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/seckill/reconciler/reservation"
)

func TestEqualRowsOfEarlierVersionsAreEachOverdrawn(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		rows      string // version, total, sold
		overdraft int64
	}{
		"two equal old rows":       {`(1, 6, 8), (2, 6, 8), (3, 10, 0)`, 4},
		"two different old rows":   {`(1, 6, 8), (2, 6, 7), (3, 10, 0)`, 3},
		"one row for all versions": {`(1, 6, 8), (2, 6, 8), (3, 6, 8)`, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := newDatabase(t)
			var current reservation.VersionID
			for version := range int64(3) {
				current = sellingIn(t, db, version+1, 2, time.Hour)
			}
			exec(t, connect(t, db.url), fmt.Sprintf(`DROP VIEW IF EXISTS seckill.stock_evidence;
				CREATE VIEW seckill.stock_evidence AS
				SELECT '%s'::text AS activity_id, '%s'::text AS sku_id, v::bigint AS activity_version, total::bigint, sold::bigint
				FROM (VALUES %s) AS r (v, total, sold);
				GRANT SELECT ON seckill.stock_evidence TO PUBLIC`, current.ActivityID, current.SKUID, c.rows))

			stocks, err := db.store.Stocks(t.Context(), []reservation.VersionID{current})
			if err != nil || !stocks[current].HasRow || stocks[current].Overdraft != c.overdraft {
				t.Errorf("read %+v, %v; want an overdraft of %d", stocks[current], err, c.overdraft)
			}
		})
	}
}
