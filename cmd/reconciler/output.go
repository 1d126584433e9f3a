package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/texts/tabular"
	"github.com/seckill/reconciler/reconcile/render"
)

// result prints a command's result in the chosen format.
type result struct {
	a      *app
	format choice
}

// outputFlag adds --output table|json.
func outputFlag(a *app, cmd *cobra.Command) *result {
	r := &result{a: a, format: choice{value: "table", accepts: []string{"table", "json"}}}
	cmd.Flags().VarP(&r.format, "output", "o", "how the result is printed")
	return r
}

// reportFlag adds --output with the formats of a report.
func reportFlag(a *app, cmd *cobra.Command) *result {
	r := &result{a: a, format: choice{value: render.FormatTable, accepts: render.Formats()}}
	cmd.Flags().VarP(&r.format, "output", "o", "how the result is printed")
	return r
}

// print writes value as JSON, or else calls human.
func (r *result) print(value any, human func() error) error {
	if r.format.value != "json" {
		return human()
	}
	enc := json.NewEncoder(r.a.stdout)
	enc.SetIndent("", "  ")
	enc.SetEscapeHTML(false)
	if err := enc.Encode(value); err != nil {
		return fmt.Errorf("write the result: %w", err)
	}
	return nil
}

// printSheet writes value as JSON, or else what fill puts on a sheet.
func (r *result) printSheet(value any, fill func(*tabular.Sheet)) error {
	return r.print(value, func() error {
		sheet := r.a.sheet()
		fill(sheet)
		return r.line("%s", sheet)
	})
}

func (a *app) language() texts.Language { return texts.Language(a.current.Config.Language) }

func (a *app) sheet() *tabular.Sheet { return &tabular.Sheet{Language: a.language()} }

// oneLine joins the lines of an error or a reason.
func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// styled is a text whose colours or line ends are our own, and meant.
type styled string

// table writes rows below a header, or the text none if there are no rows. No cell can end its row.
func (r *result) table(none string, header table.Row, rows []table.Row) error {
	if len(rows) == 0 {
		return r.line("%s", none)
	}
	for _, row := range rows {
		for i, cell := range row {
			if text, ok := cell.(string); ok {
				row[i] = tabular.Printable(text)
			}
		}
	}
	return r.line("%s", styled(tabular.Render(header, rows)))
}

// line writes a line. Strings among the arguments cannot move the terminal's cursor.
func (r *result) line(format string, args ...any) error {
	for i, arg := range args {
		if text, ok := arg.(string); ok {
			args[i] = tabular.PrintableLines(text)
		}
	}
	if _, err := fmt.Fprintf(r.a.stdout, format+"\n", args...); err != nil {
		return fmt.Errorf("write the result: %w", err)
	}
	return nil
}

// stamp is a time as people read it; "-" for none.
func stamp(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.UTC().Format(time.RFC3339)
}

func orDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
