package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/schollz/progressbar/v3"
	"github.com/spf13/cobra"
	"golang.org/x/term"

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
	cmd.Flags().VarP(&r.format, "output", "o", "output format")
	return r
}

// reportFlag adds --output with the formats of a report.
func reportFlag(a *app, cmd *cobra.Command) *result {
	r := &result{a: a, format: choice{value: render.FormatTable, accepts: render.Formats()}}
	cmd.Flags().VarP(&r.format, "output", "o", "output format")
	return r
}

// print writes value as JSON, or else calls human.
func (r *result) print(value any, human func() error) error {
	if r.format.value != "json" {
		return human()
	}
	enc := json.NewEncoder(tabular.Escaping(r.a.stdout))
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

// zone loads the setting's zone once, not for each time in a table.
func (a *app) zone() *time.Location {
	if a.loadedZone == nil {
		a.loadedZone = a.current.Config.Zone()
	}
	return a.loadedZone
}

func (a *app) sheet() *tabular.Sheet { return a.sheetFor(a.stdout) }

func (a *app) sheetFor(stream io.Writer) *tabular.Sheet {
	return &tabular.Sheet{Language: a.language(), Width: tabular.TerminalWidth(stream)}
}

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
	return r.line("%s", styled(tabular.Fit(header, rows, tabular.TerminalWidth(r.a.stdout))))
}

// line writes a line, wrapped to the terminal. Only [styled] arguments can control the terminal.
func (r *result) line(format string, args ...any) error {
	stream := tabular.Escaping(r.a.stdout)
	width := tabular.TerminalWidth(r.a.stdout)

	for i, arg := range args {
		switch value := arg.(type) {
		case string:
			args[i] = tabular.PrintableLines(value)
		case styled, *tabular.Sheet: // already laid out
			stream = r.a.stdout
			width = 0
		}
	}

	if _, err := fmt.Fprintln(stream, tabular.Wrap(fmt.Sprintf(format, args...), width)); err != nil {
		return fmt.Errorf("write the result: %w", err)
	}
	return nil
}

// stamp is a time as people read it; "-" for none.
func (a *app) stamp(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.In(a.zone()).Format(time.RFC3339)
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

func isTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// sayf writes a line to standard error, wrapped to the terminal.
func (a *app) sayf(format string, args ...any) {
	fmt.Fprintln(a.stderr, tabular.Wrap(tabular.PrintableLines(fmt.Sprintf(format, args...)), tabular.TerminalWidth(a.stderr)))
}

func (a *app) warn(warnings ...string) {
	for _, w := range warnings {
		a.sayf("warning: %s", w)
	}
}

// agreed asks an operator. No answer is a no, and so is a signal.
func (a *app) agreed(ctx context.Context, question string) bool {
	answer := strings.ToLower(a.ask(ctx, question+" [y/N]"))
	return answer == "y" || answer == "yes" || answer == "是"
}

// canAsk reports whether an operator sees a question and can answer it.
func (a *app) canAsk() bool { return isTerminal(a.stdin) && isTerminal(a.stderr) }

// confirmSlips warns of what looks like a slip but may be meant. An operator is asked whether to go on,
// unless they are sure. A script goes on: it cannot answer, and may have done the same for years.
func (a *app) confirmSlips(ctx context.Context, slips []string, sure bool) error {
	return a.confirm(ctx, &consent{yes: sure}, question{slips: slips})
}

// consent is the flags that answer a question beforehand.
type consent struct {
	dryRun, yes, force bool
	outdated           bool // the operator has agreed to a preview that is out of date, and must see the new one
}

func consentFlags(cmd *cobra.Command, forceUsage string) *consent {
	var c consent
	cmd.Flags().BoolVar(&c.dryRun, "dry-run", false, "validate and show the plan without applying it")
	cmd.Flags().BoolVar(&c.yes, "yes", false, "skip the confirmation prompt")
	cmd.Flags().BoolVar(&c.force, "force", false, forceUsage)
	return &c
}

// question is why an operator is asked before a change.
type question struct {
	slips []string
	// cutsShort means that a sale which still sells is ended or shortened, or that the change is as final as that.
	cutsShort bool
	// wholeActivity needs a yes from a script too: a forgotten --sku must not reach every SKU.
	wholeActivity bool
	// show prints what the change will do.
	show func(*result) error
}

// asks reports whether an operator at a terminal gets the questions that a script is spared.
func (a *app) asks(c *consent) bool { return !c.dryRun && !c.yes && !c.force && a.canAsk() }

// needsYes reports whether the change waits for a yes, however harmless it looks.
func (c *consent) needsYes(q question) bool {
	return c.outdated || (q.wholeActivity && !c.dryRun && !c.yes)
}

// confirm returns nil if the change may be made.
func (a *app) confirm(ctx context.Context, c *consent, q question) error {
	needsYes := c.needsYes(q)
	if needsYes || q.cutsShort && a.asks(c) {
		// Standard output is kept for the result.
		if err := q.show(&result{a: &app{stdout: a.stderr, current: a.current}}); err != nil {
			return err
		}
	}
	a.warn(q.slips...)
	words := texts.Say("ask.go_on")
	switch {
	case needsYes && !a.canAsk():
		return errors.New("nothing was changed: this affects every SKU of the activity, or every listed one. To confirm, add --yes")
	case !needsYes && (!a.asks(c) || !q.cutsShort && len(q.slips) == 0):
		return nil
	case len(q.slips) > 0:
		words = texts.Say("ask.anyway")
	}
	if !a.agreed(ctx, words.In(a.language())) {
		return errors.New("nothing was changed")
	}
	return nil
}

// mostListed is how many rows a table for people has, if it is not what the command is for.
const mostListed = 10

// firstRows cuts a list to [mostListed], unless all are wanted, and counts the rest.
func firstRows[T any](rows []T, all bool) (first []T, more int) {
	if all || len(rows) <= mostListed {
		return rows, 0
	}
	return rows[:mostListed:mostListed], len(rows) - mostListed
}

// addCapped adds the first rows of a table, and names the flag that shows the rest.
func addCapped(sheet *tabular.Sheet, header table.Row, rows []table.Row, all bool, flag string) {
	rows, more := firstRows(rows, all)
	sheet.Table(header, rows)
	addMore(sheet, more, flag)
}

func addMore(sheet *tabular.Sheet, more int, flag string) {
	if more > 0 {
		sheet.Line(texts.Say("table.more", "n", more, "flag", flag))
	}
}

// capped keeps the first lines of a list of warnings or errors.
func capped(lines []string) []string {
	if first, more := firstRows(lines, false); more > 0 {
		return append(first, fmt.Sprintf("and %d more", more))
	}
	return lines
}

// ask returns the line that the operator types, or "" if ctx ends first.
func (a *app) ask(ctx context.Context, question string) string {
	fmt.Fprintf(a.stderr, "%s ", tabular.Wrap(tabular.PrintableLines(question), terminalWidth(a.stderr)-1))
	answers := make(chan string, 1)
	go func() { // it ends with the process, if nobody answers
		answer, _ := bufio.NewReader(a.stdin).ReadString('\n')
		answers <- strings.TrimSpace(answer)
	}()
	select {
	case answer := <-answers:
		return answer
	case <-ctx.Done():
		fmt.Fprintln(a.stderr)
		return ""
	}
}

// progress is the bar of a deep reconciliation.
type progress struct {
	stderr io.Writer
	shown  bool
	bar    *progressbar.ProgressBar
}

// newProgress shows nothing unless standard error is a terminal.
func (a *app) newProgress() *progress {
	return &progress{stderr: a.stderr, shown: isTerminal(a.stderr)}
}

// report returns the callback for a run, or nil if no bar is shown.
func (p *progress) report() func(done, expected int64) {
	if !p.shown {
		return nil
	}
	return func(done, expected int64) {
		if p.bar == nil {
			p.bar = progressbar.NewOptions64(expected,
				progressbar.OptionSetWriter(p.stderr), progressbar.OptionSetDescription("comparing"),
				progressbar.OptionShowCount(), progressbar.OptionShowIts(), progressbar.OptionSetItsString("reservations"),
				progressbar.OptionSetPredictTime(true), progressbar.OptionFullWidth(),
				progressbar.OptionThrottle(100*time.Millisecond), progressbar.OptionClearOnFinish())
		}
		p.bar.ChangeMax64(max(expected, done+1)) // only end may finish the bar
		_ = p.bar.Set64(done)
	}
}

// end removes the bar; the next report begins another.
func (p *progress) end() {
	if p.bar != nil {
		_ = p.bar.Clear()
		p.bar = nil
	}
}
