package main

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/seckill/reconciler/internal/texts/tabular"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reconcile/render"
)

// checkListWidth applies when the terminal's width is unknown, as in a pager.
const checkListWidth = 100

func printChecks(cmd *cobra.Command, out *result) error {
	if f := out.format.value; f != render.FormatTable && f != render.FormatJSON {
		return usageError(cmd, fmt.Errorf("checks are listed as %s or %s, not as %s", render.FormatTable, render.FormatJSON, f))
	}
	checks := reconcile.Kinds()
	return out.print(struct {
		Schema int               `json:"schema"`
		Checks []reconcile.Check `json:"checks"`
	}{1, checks}, func() error {
		return out.line("%s", tabular.Wrap(checkList(checks), cmp.Or(terminalWidth(out.a.stdout), checkListWidth)))
	})
}

// checkList is a table with each check's description indented below its row.
func checkList(checks []reconcile.Check) string {
	rows := make([]table.Row, len(checks))
	for i, c := range checks {
		rows[i] = table.Row{c.ID, c.Severity, c.Source, orDash(c.Level), c.Repair}
	}
	lines := strings.Split(tabular.Render(table.Row{"CHECK", "SEVERITY", "SOURCE", "LEVEL", "REPAIR"}, rows), "\n")
	for i, c := range checks {
		lines[i+1] += fmt.Sprintf("\n  Compares: %s\n  Reads: %s\n  Advice: %s", c.Compares, orDash(c.Cost), c.Advice)
	}
	return strings.Join(lines, "\n\n")
}
