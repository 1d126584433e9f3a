//go:build integration

package sales_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/stock/sales"
	"github.com/seckill/reconciler/lua"
)

func TestAVersionOpensAlthoughItsLayoutCannotBeRecorded(t *testing.T) {
	t.Parallel()
	for name, open := range map[string]func(bench){
		"roll": func(b bench) {
			var notes []string
			_, err := b.Roll(b.t.Context(), sales.Roll{ActivityID: b.spec.ActivityID, Note: func(text string) { notes = append(notes, text) }}, "test", "")
			b.succeeds(err)
			if !slices.ContainsFunc(notes, func(n string) bool { return strings.Contains(n, "no layouts") && strings.Contains(n, "--stock-layout") }) {
				b.t.Errorf("no warning names the cause and the remedy: %q", notes)
			}
		},
		"resume": func(b bench) {
			b.spec.Version = 8
			b.succeeds(b.Change(b.t.Context(), b.spec.Scopes(), lua.StateActive, "test", ""))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBench(t)
			b.create()
			b.adoptStock()
			_, err := b.Roll(t.Context(), sales.Roll{ActivityID: b.spec.ActivityID}, "test", "")
			b.succeeds(err)
			b.exec(`INSERT INTO shop.stock (activity_id, sku_id, activity_version, total) SELECT activity_id, sku_id, 8, total FROM shop.stock;
				UPDATE shop.stock SET total = sold WHERE activity_version = 7;
				ALTER TABLE seckill.scope_allocation ADD CONSTRAINT "no layouts" CHECK (stock_layout IS NULL)`)
			open(b)
			b.wantAllStates(8, "ACTIVE")
		})
	}
}
