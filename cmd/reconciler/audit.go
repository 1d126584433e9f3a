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
	"github.com/seckill/reconciler/internal/stores/pgstore"
)

func newAudit(a *app) *cobra.Command {
	cmd := group("audit", "See who changed what, and why",
		`The audit trail records every operator change and the daemon's repairs. Entries cannot be
edited or deleted.`, newAuditList(a))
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
  reconciler audit list --by alice --activity 10001 --output json
  reconciler audit list --action mode_switched --before 5200`,
		Args: args(),
	}
	var filter pgstore.AuditFilter
	var since time.Duration
	f := cmd.Flags()
	f.StringVar(&filter.Actor, "by", "", "only entries under this `name`")
	f.StringVar(&filter.Action, "action", "", "only entries of this `action`, as the list shows it")
	f.StringVar(&filter.ActivityID, "activity", "", "only entries for this `activity`")
	f.StringVar(&filter.SKUID, "sku", "", "only entries for this `SKU`")
	f.DurationVar(&since, "since", 0, "only entries from the last `duration`, such as 24h")
	f.Int64Var(&filter.Before, "before", 0, "only entries below this `id`, to get the next page")
	f.IntVar(&filter.Limit, "limit", 50, "maximum number of entries, up to 100000")
	out := outputFlag(a, cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if filter.Limit < 1 || filter.Limit > maxAuditEntries || since < 0 || filter.Before < 0 {
			return usageError(cmd, errors.New("--limit must be from 1 to 100000, and --since and --before must not be negative"))
		}
		if since > 0 {
			filter.Since = time.Now().Add(-since)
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
