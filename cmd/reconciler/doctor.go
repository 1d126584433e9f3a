package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
	"github.com/spf13/cobra"

	"github.com/seckill/reconciler/internal/setup/doctor"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/texts/tabular"
)

func newDoctor(a *app) *cobra.Command {
	var limit time.Duration
	var all bool
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Check Redis, PostgreSQL and RocketMQ, and suggest fixes",
		Long: `Checks the configuration of PostgreSQL and of every Redis server, name server and broker.
Each item is reported as ok, a risk (warning) or broken, with the reason and the fix. It
loads the scripts on each master and runs a read-only one; no data is changed. It scans
Redis for up to ten seconds to find unregistered sales. A feature that a managed service
does not offer is reported as a note and counts as ok. A check that times out is reported
as not checked.

Exit status: 0 nothing is broken, 1 something is, 3 something could not be read.`,
		Example: "  reconciler doctor\n  reconciler doctor --all --output json",
		Args:    args(),
	}
	cmd.Flags().DurationVar(&limit, "limit", 20*time.Second, "timeout for the whole run")
	cmd.Flags().BoolVar(&all, "all", false, "also show passing checks (JSON always does)")
	out := outputFlag(a, cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		loaded, err := a.settings(cmd)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), limit)
		defer cancel()
		report := doctor.Examine(ctx, loaded.Config)
		if err := printExamination(out, report, all); err != nil {
			return err
		}
		return examinationVerdict(report)
	}
	return cmd
}

func examinationVerdict(report doctor.Report) error {
	switch {
	case report.Unread > 0:
		return &verdict{exitIncomplete, fmt.Errorf("%d of the checks could not be completed", report.Unread)}
	case report.Summary[doctor.Broken] > 0:
		return &verdict{exitFailed, fmt.Errorf("%d of the checks failed", report.Summary[doctor.Broken])}
	}
	return nil
}

// printExamination writes the rows. The table leaves out plain ok rows unless all is set.
func printExamination(out *result, report doctor.Report, all bool) error {
	return out.print(report, func() error {
		coloured := os.Getenv("NO_COLOR") == "" && isTerminal(out.a.stdout)
		say := func(t texts.Text) string { return t.In(out.a.language()) }

		var rows []table.Row
		var paragraphs []string
		width := tabular.TerminalWidth(out.a.stdout)
		for _, r := range report.ByUrgency() {
			state := paint(r.State, say(stateWord(r.State)), coloured)
			if r.Note {
				state = styled(say(texts.Say("doctor.note")))
			}
			if r.TimedOut {
				state = paint(doctor.Warning, say(texts.Say("doctor.not_checked")), coloured)
			}
			if r.State != doctor.OK || r.Note || all {
				rows = append(rows, table.Row{state, r.Area, orDash(r.Subject), r.Check, wrapped(say(texts.Translate(r.Why))), wrapped(orDash(say(texts.Translate(r.Remedy))))})
				paragraphs = append(paragraphs, string(state)+" "+out.a.examinationParagraph(r))
			}
		}
		var header table.Row
		for _, head := range []string{"STATE", "AREA", "SUBJECT", "CHECK", "WHY", "REMEDY"} {
			header = append(header, say(texts.Label(head)))
		}

		var err error
		if width > 0 && len(rows) > 0 {
			err = out.line("%s", styled(strings.Join(paragraphs, "\n")))
		} else {
			err = out.table(say(texts.Say("doctor.fine")), header, rows)
		}
		if err := cmp.Or(err, printDetails(out, report, all)); err != nil {
			return err
		}
		return out.line("\n%s", say(texts.Say("doctor.summary",
			"ok", report.Summary[doctor.OK], "warnings", report.Summary[doctor.Warning], "broken", report.Summary[doctor.Broken], "unread", report.Unread)))
	})
}

// examinationParagraph is a row without its state. Two columns of prose fit few terminals.
func (a *app) examinationParagraph(r doctor.Row) string {
	sheet := a.sheet()
	sheet.Line(texts.Verbatim(oneLine(fmt.Sprintf("%s %s (%s)", r.Area, r.Subject, r.Check))))
	for _, prose := range []string{r.Why, r.Remedy} {
		if prose != "" {
			sheet.Line(texts.Verbatim("  " + oneLine(texts.Translate(prose).In(sheet.Language))))
		}
	}

	return sheet.String()
}

// printDetails writes what does not fit into the table: for each check, that of the first row that is shown.
func printDetails(out *result, report doctor.Report, all bool) error {
	shown := map[string]bool{}
	for _, r := range report.ByUrgency() {
		if key := r.Check + string(r.State); r.Details != "" && (r.State != doctor.OK || all) && !shown[key] {
			shown[key] = true
			for line := range strings.Lines("\n" + r.Check + " of " + cmp.Or(r.Subject, r.Area) + "\n" + r.Details) {
				detail := texts.Translate(strings.TrimSuffix(line, "\n")).In(out.a.language()) // may be a table, or settings to paste
				if err := out.line("%s", styled(tabular.PrintableLines(detail))); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// columnWidth is how wide a column of prose gets.
const columnWidth = 60

func wrapped(s string) styled {
	return styled(text.WrapSoft(tabular.Printable(oneLine(s)), columnWidth))
}

func stateWord(s doctor.State) texts.Text {
	return texts.Say(map[doctor.State]string{doctor.OK: "doctor.ok", doctor.Warning: "doctor.warning", doctor.Broken: "doctor.broken"}[s])
}

// paint colours a state, on terminals only.
func paint(s doctor.State, word string, coloured bool) styled {
	colour := map[doctor.State]text.Color{doctor.OK: text.FgGreen, doctor.Warning: text.FgYellow, doctor.Broken: text.FgRed}[s]
	if !coloured {
		return styled(word)
	}
	return styled(text.Colors{colour}.EscapeSeq() + word + text.Reset.EscapeSeq())
}
