package main

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
	"github.com/spf13/cobra"

	"github.com/seckill/reconciler/internal/apitypes"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/health/status"
	"github.com/seckill/reconciler/internal/stock/reselling"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/texts/tabular"
	"github.com/seckill/reconciler/reservation"
)

type statusFlags struct {
	watch, all bool
	delayed    bool
	every      time.Duration
	most       int
	scopes     []reservation.Scope
}

func newStatus(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show whether customers can buy, whether money is at risk, and what to do",
		Long: `The first three lines show what cannot be sold, the worst risk and the next step. They are
followed by other problems, the readiness of the next sale and of the first one within a day
that is not ready, the units of running activities, the consumers' backlog, and the gateway
service's instances. In case of trouble, in observe mode, with --all, or if the output is not a
terminal, it adds the leader, and the undecided reservations with what they wait for. Nothing
is changed.

It exits with 0 whatever it finds, or with 3 if some data could not be read. If Redis or
PostgreSQL is down, it still shows the data from the other.`,
		Example: "  reconciler status\n  reconciler status --watch --lang zh-Hans",
		Args:    args(),
	}
	var f statusFlags
	var tags []string
	cmd.Flags().BoolVar(&f.watch, "watch", false, "refresh until interrupted")
	cmd.Flags().DurationVar(&f.every, "every", 2*time.Second, "refresh interval for --watch")
	cmd.Flags().IntVar(&f.most, "most", 20_000, "maximum number of undecided reservations to inspect")
	cmd.Flags().BoolVar(&f.all, "all", false, "show every detail and row, including the leader and all buckets")
	cmd.Flags().BoolVar(&f.delayed, "delayed", false, "also search the brokers' delayed messages (reads those of every application)")
	cmd.Flags().StringSliceVar(&tags, "scope", nil, "a `scope` to read from Redis while PostgreSQL cannot list them (a:…:s:…:v:…:b:…)")
	out := outputFlag(a, cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) (err error) {
		if f.scopes, err = parseScopes(cmd, tags); err != nil {
			return err
		}
		// A watch that began without a service connects again for each print.
		for again := true; again && err == nil; again = f.watch && cmd.Context().Err() == nil {
			err = a.withInspector(cmd.Context(), cmd, func(i *status.Inspector) error { return f.print(cmd.Context(), i, out) })
		}
		return err
	}
	return cmd
}

func (f *statusFlags) print(ctx context.Context, i *status.Inspector, out *result) error {
	i.SkipDelayed = !f.delayed
	for {
		s, err := i.Status(ctx, f.most, f.scopes...)
		if f.watch && ctx.Err() != nil {
			return nil //nolint:nilerr // Ctrl-C is how --watch ends
		}
		if ctx.Err() != nil { // the reads that were cut short would look like outages
			return &verdict{exitIncomplete, errors.New("interrupted before the status was read")}
		}
		if err != nil {
			return err
		}
		if err := printStatus(out, s, f.all); err != nil {
			return err
		}
		if !f.watch {
			return unreadVerdict(s.Incomplete)
		}
		f.scopes = s.Scopes // in case PostgreSQL goes away
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(f.every):
		}
		if cmp.Or(i.Stores.RedisErr, i.Stores.PostgresErr) != nil {
			return nil //nolint:nilerr // the status has reported it
		}
	}
}

func unreadVerdict(reasons []string) error {
	if len(reasons) == 0 {
		return nil
	}
	return &verdict{exitIncomplete, errors.New("not everything could be read:\n" + strings.Join(capped(reasons), "\n"))}
}

var levelColours = map[string]text.Color{status.Bad: text.FgRed, status.Warn: text.FgYellow, status.Good: text.FgGreen}

func printStatus(out *result, s status.Status, all bool) error {
	return out.print(apitypes.OfStatus(s), func() error {
		sheet := out.a.sheet()
		addProblems(sheet, s.StatusSummary, all)
		out.a.addNextSale(sheet, s.StatusSummary, all)
		out.a.addRunning(sheet, s.Running, all)
		addConsumers(sheet, s.StatusSummary.Consumers, all)

		// Scripts may read the details. In observe mode, operators come to see what the daemon would decide.
		healthy := s.StatusSummary.Level == status.Good && len(s.Incomplete) == 0
		detailed := all || !healthy || !isTerminal(out.a.stdout) || s.Mode.Mode() != config.ModeAct
		out.a.addDaemon(sheet, s, detailed)
		out.a.addGateways(sheet, s.Gateways, all)
		if detailed {
			addBacklog(sheet, s, all)
			addWaiting(sheet, s)
		}
		if detailed || slices.ContainsFunc(s.Reselling, isHeldUp) {
			addReturns(sheet, s, all)
		}
		addAdjustments(sheet, s, all)

		first := tabular.Wrap(tabular.Printable(s.StatusSummary.Summary().In(sheet.Language)), sheet.Width)
		if isTerminal(out.a.stdout) && os.Getenv("NO_COLOR") == "" {
			first = text.Colors{text.Bold, levelColours[s.StatusSummary.Level]}.Sprint(first)
		}
		return out.line("%s\n%s", styled(first), sheet)
	})
}

func addProblems(sheet *tabular.Sheet, h status.Summary, all bool) {
	sheet.Line(texts.Sentences(h.Selling.Detail, h.Money.Detail))
	next := h.Next.Detail
	if !strings.Contains(next.EN, h.Next.Command) {
		next = texts.Sentences(next, texts.Say("status.details", "command", h.Next.Command))
	}
	sheet.Line(next)

	notices := h.Notices
	if all {
		notices = h.AllNotices
	}
	for _, notice := range notices {
		sheet.Line(notice)
	}
	sheet.Gap()
	if len(h.Todo) < 2 {
		return
	}
	var rows []table.Row
	for _, p := range h.Chores() {
		rows = append(rows, table.Row{p.Title, cmp.Or(texts.Verbatim(p.Command), p.Step)})
	}
	addCapped(sheet, table.Row{"NEEDS YOU", "SEE"}, rows, all, "--all")
	sheet.Gap()
}

func (a *app) addDaemon(sheet *tabular.Sheet, s status.Status, detailed bool) {
	if s.PostgresErr != nil {
		if s.RedisErr == nil && len(s.Backlogs) == 0 {
			sheet.Line(texts.Say("status.no_registry"))
		}
		return
	}

	if !s.Lease.Held {
		sheet.Line(texts.Say("status.no_lease"))
	} else if detailed {
		sheet.Line(texts.Say("status.lease", "holder", s.Lease.Holder, "since", a.stamp(s.Lease.AcquiredAt)))
	}
	if detailed {
		sheet.Line(status.ModeText(s.Mode))
	}

	if s.NotReady != "" {
		sheet.Line(texts.Say("status.halted", "why", oneLine(s.NotReady)))
	}
	if len(s.Halts) > 0 {
		sheet.Line(texts.Say("status.halts", "n", len(s.Halts)))
	}
	for _, scope := range s.NeverFenced[:min(len(s.NeverFenced), mostListed)] {
		sheet.Line(texts.Say("status.never_fenced", "scope", scope.Tag()))
	}
	if more := len(s.NeverFenced) - mostListed; more > 0 {
		sheet.Line(texts.Say("status.more_never_fenced", "n", more))
	}
	if len(s.ReturnHalts) > 0 {
		sheet.Line(texts.Say("status.return_halts", "n", len(s.ReturnHalts)))
	}
	if jobs := s.HeldBack(); len(jobs) > 0 {
		sheet.Line(texts.Say("status.held_back", "jobs", strings.Join(jobs, ", ")))
	}
	sheet.Gap()
}

func addBacklog(sheet *tabular.Sheet, s status.Status, all bool) {
	order := make([]int, len(s.Backlogs))
	for i := range order {
		order[i] = i
	}
	oldest := func(i int) time.Duration { return max(s.Backlogs[i].PendingAge, s.Backlogs[i].ExpiryAge) }
	if !all { // the rows that are cut off must be the least urgent
		slices.SortStableFunc(order, func(a, b int) int {
			return cmp.Or(cmp.Compare(oldest(b), oldest(a)), cmp.Compare(s.Stocks[b].Expiry, s.Stocks[a].Expiry))
		})
	}
	var rows []table.Row
	for _, i := range order {
		b, stock := s.Backlogs[i], s.Stocks[i]
		row := table.Row{b.Scope.Tag(), b.Pending, age(b.PendingAge.Seconds()), b.ExpiryDue, age(b.ExpiryAge.Seconds())}
		switch {
		case s.Retired[b.Scope]:
			if all {
				rows = append(rows, append(row, reservation.ScopeClosed))
			}
		case s.Drained[b.Scope]: // see the line below the table
		case s.Abandoned[b.Scope]:
			rows = append(rows, table.Row{b.Scope.Tag(), texts.Label("abandoned")})
		case isUnreadable(s, i):
			rows = append(rows, table.Row{b.Scope.Tag(), texts.Label("unreadable")})
		case all || s.PostgresErr != nil || b.Pending+b.ExpiryDue+stock.Expiry > 0:
			rows = append(rows, append(row, string(stock.State), stock.Available, stock.Reserved, stock.Expiry))
		}
	}
	addCapped(sheet, table.Row{"SCOPE", "TO SEND", "OLDEST", "DUE", "OLDEST", "STATE", "AVAILABLE", "RESERVED", "UNDECIDED"}, rows, all, "--all")
	if idle := len(s.Backlogs) - len(rows) - len(s.Drained); idle > 0 {
		sheet.Line(texts.Say("status.idle", "n", idle))
	}
	if len(s.Drained) > 0 {
		sheet.Line(texts.Say("status.drained", "n", len(s.Drained)))
	}
	sheet.Gap()
}

func isUnreadable(s status.Status, bucket int) bool {
	return s.Backlogs[bucket].Err != nil || s.Stocks[bucket].Err != nil || !s.Stocks[bucket].Configured()
}

func hasUnreadableBucket(s status.Status) bool {
	for i, b := range s.Backlogs {
		if !s.Retired[b.Scope] && !s.Drained[b.Scope] && isUnreadable(s, i) {
			return true
		}
	}

	return false
}

func addWaiting(sheet *tabular.Sheet, s status.Status) {
	var rows []table.Row
	for _, w := range s.Waiting {
		rows = append(rows, table.Row{w.Count, texts.Action(string(w.Verb)), causeText(w.Cause)})
	}
	sheet.Table(table.Row{"COUNT", "NEXT", "WHY"}, rows)
	switch {
	case s.Truncated:
		sheet.Line(texts.Say("status.truncated", "n", s.Checked))
	case len(rows) == 0 && len(s.Incomplete) == 0 && !hasUnreadableBucket(s):
		sheet.Line(texts.Say("status.nothing_waits"))
	}
}

// isHeldUp is false for the cancelled orders that the daemon is about to resell.
func isHeldUp(w reselling.Wait) bool {
	return w.Reason != reselling.ReasonDue && w.Reason != reselling.ReasonGrace
}

func addReturns(sheet *tabular.Sheet, s status.Status, all bool) {
	if len(s.Reselling) == 0 {
		return
	}
	var rows []table.Row
	for _, w := range s.Reselling {
		rows = append(rows, table.Row{w.Scope.Tag(), len(w.IDs), w.Why()})
	}
	sheet.Gap()
	sheet.Line(texts.Say("status.returns"))
	addCapped(sheet, table.Row{"SCOPE", "COUNT", "WHY"}, rows, all, "--all")
}

func addAdjustments(sheet *tabular.Sheet, s status.Status, all bool) {
	if len(s.Adjustments) > 0 {
		sheet.Gap()
	}
	adjustments, more := firstRows(s.Adjustments, all)
	for _, v := range adjustments {
		name := texts.Say("sale", "activity", v.ActivityID, "sku", v.SKUID, "version", v.Version)
		line := texts.Say("status.supplied", "name", name, "added", v.Added, "withdrawn", v.Withdrawn, "total", v.Total)
		if v.Unfinished > 0 {
			line = texts.Sentences(line, texts.Say("status.supply_open"))
		}
		sheet.Line(line)
	}
	addMore(sheet, more, "--all")
}

// age is how long something has been due; "-" when nothing is.
func age(seconds float64) string {
	if seconds <= 0 {
		return "-"
	}
	if seconds < 1 {
		return strconv.FormatFloat(seconds, 'f', 1, 64) + "s"
	}
	return time.Duration(seconds * float64(time.Second)).Round(time.Second).String()
}
