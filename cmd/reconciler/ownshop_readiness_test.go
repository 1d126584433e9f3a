//go:build integration

package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/apitypes"
	"github.com/seckill/reconciler/reservation"
)

func (s *ownShop) status() (status apitypes.Status) {
	s.t.Helper()
	wantJSON(s.t, s.run(exitDone, "status --output json"), &status)

	return status
}

// wantUnready expects the next sale to fail these checks of its stock and versions, and returns the advised command.
func (s *ownShop) wantUnready(checks string) (advised string) {
	s.t.Helper()

	var failed []string
	for _, f := range s.status().NextSale.Findings {
		if f.Check == "mode" || f.Check == "consumer" || f.Check == "gateway" {
			continue
		}

		failed = append(failed, f.Check)
		if command := regexp.MustCompile("`reconciler (.*?)`").FindStringSubmatch(f.Message); command != nil {
			advised = command[1]
		}
	}

	if strings.Join(failed, " ") != checks {
		s.t.Fatalf("want %q to fail:\n%s", checks, s.run(exitDone, "status"))
	}

	return advised
}

func TestTheNextSaleNeedsItsStockInEveryKindOfView(t *testing.T) {
	t.Parallel()
	const newest = `(SELECT max(activity_version) FROM seckill.scope_allocation WHERE (activity_id, sku_id) = (act, sku)) AS activity_version`

	for name, columns := range map[string]string{
		"a row per version":    `v AS activity_version, total, sold`,
		"a shared row":         newest + `, total, sold`,
		"free":                 newest + `, total - sold AS free`,
		"free without version": `total - sold AS free`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := newStockShop(t)
			s.sql(`DROP VIEW seckill.stock_evidence;
				CREATE VIEW seckill.stock_evidence AS SELECT act AS activity_id, sku AS sku_id, ` + columns + ` FROM public.stock;
				GRANT SELECT ON seckill.stock_evidence TO seckill_daemon, seckill_operator`)
			activity := s.scope.ActivityID + "n"
			create := "sale create --sku tv --version 1 --total 10 --starts +2h --ends +3h --activity " + activity

			s.run(exitDone, create+" --dry-run", "warning: The shop has no stock row")
			s.sql(`INSERT INTO stock VALUES ($1, 'tv', 1, 9, 0)`, activity)
			s.run(exitDone, create, "warning: Your stock table has 9 free, and the sale offers 10")

			s.run(exitDone, s.wantUnready("free_units"))
			s.wantUnready("")

			s.sql(`DELETE FROM stock WHERE act = $1`, activity)
			s.wantUnready("stock_row")

			s.sql(`REVOKE SELECT ON seckill.stock_evidence FROM seckill_daemon, seckill_operator`)
			s.run(exitDone, create+" --dry-run", "warning: The stock is unchecked")
		})
	}
}

func TestAnEveningRoundWarnsThatTheMorningRoundWillNeverSell(t *testing.T) {
	t.Parallel()

	s := newOneRowShop(t)
	activity := s.scope.ActivityID + "n"
	s.sql(`INSERT INTO stock VALUES ($1, 'tv', 1, 10, 0), ($1, 'pc', 1, 10, 0)`, activity)
	create := "sale create --total 5 --activity " + activity

	s.run(exitDone, create+" --sku tv --version 1 --starts +1h --ends +2h")
	s.run(exitDone, create+" --sku pc --version 1 --starts +1h --ends +2h")
	s.run(exitDone, create+" --sku tv --version 2 --starts +9h --ends +10h", "will never sell", "one activity per time slot")

	s.run(exitDone, s.wantUnready("version"))
	s.wantUnready("")
}

func TestStatusAddsUpTheUnitsOfARolledSale(t *testing.T) {
	t.Parallel()

	s := newOneRowShop(t)
	s.sell(3)
	s.open()
	s.run(exitDone, "reconcile")
	s.sell(1)

	if running := s.status().Running; len(running) != 1 || *running[0].Sold != 4 || *running[0].Available != 6 || running[0].CountedAt == nil {
		t.Error(s.run(exitDone, "status"))
	}

	s.inRedis("del", reservation.DefaultKeyspace.Stock(s.at(2, 0)))
	s.wantSaid("status", true, s.scope.ActivityID+" - - -")
}
