package main

import (
	"strings"
	"testing"
)

func TestOrdersOfAnUnregisteredVersionAreNotRestoredIntoTheRegisteredOne(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ other, current int64 }{
		"a newer one":                  {8, 8},
		"an older one":                 {5, 7},
		"one that is not yet current":  {8, 7},
		"one that is numbered by date": {20261226, 20261226},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newToolShop(t)
			s.open(s.version(7), 1)
			s.sellTo(s.version(7), 1, "ann")
			s.run(exitDone, "sale import $SKU --version 7")
			s.open(s.version(c.other), 3)
			s.write("set", s.keys.CurrentVersion(s.scope.ActivityID), c.current)
			sold := s.sellTo(s.version(c.other), 3, "bob", "cy", "di", "ed")

			_, report, _ := s.program("reconcile", "--deep", "--repair", "--yes")
			if strings.Contains(report, "lost_reservation") || strings.Contains(report, "count_drift") || strings.Contains(report, "name no activity_version") {
				t.Errorf("version 7 is in order, and Redis shows where the other orders belong:\n%s", report)
			}
			s.wantField(s.keys.Stock(s.at(7, 0)), "reserved", "1")

			s.lose(sold[0]) // now nothing shows its version
			s.program("reconcile", "--deep", "--repair", "--yes")
			s.wantField(s.keys.Stock(s.at(7, 0)), "reserved", "1")
			var placed int
			if err := s.db.QueryRow(t.Context(), `SELECT count(*) FROM seckill.reservation_claim WHERE activity_version = 7 AND reservation_id <> 'r1'`).Scan(&placed); err != nil || placed > 0 {
				t.Errorf("%d orders of version %d were placed in version 7, %v", placed, c.other, err)
			}
		})
	}
}
