package main

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/seckill/reconciler/internal/apitypes"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/pgstore"
)

func newAudit(a *app) *cobra.Command {
	cmd := group("audit", "See who changed what, and why",
		`The audit trail records every operator change, and the daemon's resends, releases and
repairs. Entries cannot be edited or deleted.`, newAuditList(a))
	cmd.Example = "  reconciler audit list"
	return cmd
}

// maxAuditEntries bounds what one command holds in memory.
const maxAuditEntries = 100_000

func newAuditList(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the audit trail, newest first",
		Long: `Lists the audit trail, newest first. Names given with a token or a command are
self-reported, so a name is marked as unverified unless it came from admin.trusted_proxy.
LOGIN is the PostgreSQL role that wrote the entry.`,
		Example: `  reconciler audit list --since 24h
  reconciler audit list --by reconciler --since 2026-11-11T20:00+08:00 --until 2026-11-11T21:00+08:00
  reconciler audit list --by alice --activity 10001 --output json
  reconciler audit list --action mode_switched --before 5200`,
		Args: args(),
	}
	var filter pgstore.AuditFilter
	f := cmd.Flags()
	f.StringVar(&filter.Actor, "by", "", "only entries under this `name`, in any letter case")
	f.StringVar(&filter.Action, "action", "", "only entries of this `action`, as the list shows it")
	f.StringVar(&filter.ActivityID, "activity", "", "only entries for this `activity`")
	f.StringVar(&filter.SKUID, "sku", "", "only entries for this `SKU`")
	f.Var(&pastTime{at: &filter.Since}, "since", "only entries from this `time` on, or from the last duration, such as 24h")
	f.Var(&pastTime{at: &filter.Until}, "until", "only entries before this `time`, or older than a duration")
	f.Int64Var(&filter.Before, "before", 0, "only entries below this `id`, to get the next page")
	f.IntVar(&filter.Limit, "limit", 50, "maximum number of entries, up to 100000")
	out := outputFlag(a, cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if filter.Limit < 1 || filter.Limit > maxAuditEntries || filter.Before < 0 {
			return usageError(cmd, errors.New("--limit must be from 1 to 100000, and --before must not be negative"))
		}
		if filter.Reversed() {
			return usageError(cmd, errors.New("--since is later than --until, so the period is empty: swap them"))
		}
		return a.withStore(cmd, func(ctx context.Context, store *pgstore.Store) error {
			entries, err := store.AuditTrail(ctx, filter)
			if err != nil {
				return err
			}
			return printAudit(out, entries, len(entries) == filter.Limit)
		})
	}
	return cmd
}

// pastTime is a flag that takes a time, or a duration before now. A duration of 0 sets no time.
type pastTime struct {
	at   *time.Time
	text string
}

func (p *pastTime) String() string { return p.text }

func (*pastTime) Type() string { return "time" }

func (p *pastTime) Set(text string) error {
	p.text, *p.at = text, time.Time{}
	switch ago, err := time.ParseDuration(text); {
	case err != nil:
		if *p.at, err = config.TimeIn(text, nil); err != nil {
			return errors.New("want a duration such as 24h, or a time with its zone, such as 2026-11-11T20:00:00+08:00")
		}
	case ago < 0:
		return errors.New("a duration must not be negative")
	case ago > 0:
		*p.at = time.Now().Add(-ago)
	}
	return nil
}

func printAudit(out *result, entries []pgstore.AuditRecord, full bool) error {
	return out.print(apitypes.OfAudit(entries), func() error {
		rows := make([]table.Row, len(entries))
		for i, e := range entries {
			by := printable(e.Actor)
			if e.SelfNamed() {
				by += " (unverified)"
			}
			rows[i] = table.Row{e.ID, out.a.stamp(e.At), by, printable(e.Login), printable(e.Action), printable(e.Scope), printable(e.Subject), printable(e.Reason)}
		}
		if err := out.table("no entries", table.Row{"ID", "TIME", "BY", "LOGIN", "ACTION", "SCOPE", "SUBJECT", "REASON"}, rows); err != nil || !full {
			return err
		}
		return out.line("\nfor older entries, add --before %d", entries[len(entries)-1].ID)
	})
}

// printable quotes a text that could begin a line of its own or steer the terminal.
func printable(text string) string {
	if strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsGraphic(r) }) {
		return strconv.QuoteToGraphic(text)
	}
	return orDash(text)
}
