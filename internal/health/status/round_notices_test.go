package status

import (
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/reservation"
)

// Version 1 has kept 20 of 100 units, and 3 of its orders are then cancelled.
func TestTheNoticeAfterARollStatesTheFacts(t *testing.T) {
	t.Parallel()

	const add = "`reconciler sale supply --activity a --sku s --version 2 "

	for name, c := range map[string]struct {
		row          *ledger.Row
		reference    bool
		added, units int64
		facts, step  string
	}{
		"one row":           {row: &ledger.Row{Total: 100, Sold: 17}, units: 3, facts: "83 free, 3 more", step: add + "--add 3 "},
		"the free units":    {row: ledger.FreeRow(500), units: 3, facts: "500 free, 420 more", step: add + "--add 3 "},
		"one is restocked":  {row: ledger.FreeRow(81), units: 1, facts: "81 free, 1 more", step: add + "--add 1 "},
		"two were added":    {row: ledger.FreeRow(500), added: 2, units: 1, facts: "added since: 2.", step: add + "--add 1 "},
		"a delivery":        {row: ledger.FreeRow(500), added: 50, facts: "added since: 50."},
		"a row per version": {row: &ledger.Row{Total: 80}, facts: "80 free, 0 more", step: "first make room"},
		"a shortage":        {row: ledger.FreeRow(70), facts: "70 free, 0 more", step: "first make room"},
		"shop.stock":        {row: &ledger.Row{Total: 80}, reference: true, units: 3, facts: "80 free", step: add + "--add 3 "},
		"no view":           {units: 3, facts: "shows no row", step: add + "--total-raised --add 3 "},
	} {
		f := healthy()
		f.addBucket("s", 2, 0)
		f.Scopes[2].EndsAt = f.now.AddDate(100, 0, 0)
		f.Replaced = ReplacedRounds{reference: c.reference, skus: []skuRounds{{
			buckets: f.Scopes, current: reservation.VersionID{ActivityID: "a", SKUID: "s", Version: 2},
			rounds: ledger.Rounds{
				{Number: 1, Quota: 20, Rolled: true, Active: 17, Cancelled: 3},
				{Number: 2, Quota: 80 + c.added, Row: c.row, Added: c.added},
			},
		}}}

		h := Summary{Next: next(nil)}
		f.addRoundNotices(&h)

		if len(h.Notices) != 1 || h.Leftovers[0].Units != c.units {
			t.Fatalf("%s: the notices are %q, and the leftovers %+v", name, h.Notices, h.Leftovers)
		}

		notice := h.Notices[0].EN
		for _, want := range []string{"Earlier rounds have 3 cancelled orders", c.facts, c.step} {
			if !strings.Contains(notice, want) {
				t.Errorf("%s: %q is missing from %q", name, want, notice)
			}
		}

		if strings.Contains(notice, "--add") != (c.units > 0) || strings.Contains(h.Next.Short.EN, "not on sale") != (c.added < 3) || h.Next.Level != Good {
			t.Errorf("%s: %+v, beside %q", name, h.Next, notice)
		}
	}
}
