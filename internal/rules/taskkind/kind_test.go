package taskkind_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/reconcile"
)

func TestEveryKindHasARow(t *testing.T) {
	t.Parallel()
	var raised []string
	for _, c := range reconcile.Kinds() {
		raised = append(raised, c.ID)
	}
	slices.Sort(raised)
	if diff := cmp.Diff(raised, taskkind.Where(func(taskkind.Traits) bool { return true })); diff != "" {
		t.Errorf("the kinds of package reconcile (-) and the rows of the table (+):\n%s", diff)
	}
}

func TestRowsFitTheirChecks(t *testing.T) {
	t.Parallel()
	for _, c := range reconcile.Kinds() {
		row := taskkind.Of(c.ID)
		if c.Repair == reconcile.RepairAutomatic && row.Turn == taskkind.NotRepaired {
			t.Errorf("%s is repaired automatically, but has no turn", c.ID)
		}
		partOfACheck := c.Source == reconcile.RaisedByReconcile && c.Level == ""
		if by, _ := reconcile.FindCheck(row.FoundBy); partOfACheck != (by.Level != "") {
			t.Errorf("%s is found by %q", c.ID, row.FoundBy)
		}
		if reported := slices.Contains(reconcile.ReportKinds(), c.ID); row.Closer == taskkind.Reconciliation && !reported {
			t.Errorf("%s is closed by a reconciliation, which does not look for it", c.ID)
		}
	}
}

// traits.golden records how release 0.3.0 treats its kinds. Edit a line only to change that on purpose. A new kind
// needs none.
func TestReleasedKindsKeepTheirTraits(t *testing.T) {
	t.Parallel()
	recorded, err := os.ReadFile("testdata/traits.golden")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(recorded)) {
		id, want, _ := strings.Cut(line, ":")
		if got := words(id); !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: %v, but recorded is %v", id, got, strings.Fields(want))
		}
	}
}

func words(kind string) (all []string) {
	row := taskkind.Of(kind)
	for word, holds := range map[string]bool{
		"halts":                          row.Halts(),
		"holds_releases":                 row.HoldsReleases(),
		"lifted_by_hand":                 row.LiftedByHand(),
		"gathered":                       row.Gathered,
		"ends_when_quiet":                row.AboutWaits,
		"recounted":                      taskkind.RemedyOf(kind) == taskkind.Recount,
		"shows_both_sides":               row.Remedy == taskkind.BothSides || row.Remedy == taskkind.LostOrder || row.Remedy == taskkind.RolledBack,
		"accepted":                       row.Accept == taskkind.Always,
		"accepted_once_closed":           row.Accept == taskkind.OnceClosed,
		"only_reported":                  row.OnlyReported,
		"found_by=" + row.FoundBy:        row.FoundBy != "",
		fmt.Sprintf("turn=%d", row.Turn): row.Turn != taskkind.NotRepaired,
		"about_orders":                   row.AboutOrders,
		"about_version":                  row.AboutVersion,
		"explains_no_drift":              row.ExplainsNoDrift,
		"allows_recount":                 row.AllowsRecount,
		"needs_claims":                   row.Needs == taskkind.NeedsClaims,
		"needs_registry":                 row.Needs == taskkind.NeedsRegistry,
		"needs_stock_view":               row.Needs == taskkind.NeedsStockView,
		"needs_repair":                   row.Needs == taskkind.NeedsRepair,
		"caused_by_lag":                  row.CausedByLag,
	} {
		if holds {
			all = append(all, word)
		}
	}
	slices.Sort(all)
	return all
}
