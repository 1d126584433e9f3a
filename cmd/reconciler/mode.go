package main

import (
	"context"
	"log/slog"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/seckill/reconciler/internal/apitypes"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/mode"
	"github.com/seckill/reconciler/internal/pgstore"
)

func newMode(a *app) *cobra.Command {
	cmd := group("mode", "Show the mode, or switch between observe and act",
		`With the setting mode: act, a switch in PostgreSQL immediately stops or re-enables all
changes. It applies to every instance and to manual changes, and persists across restarts.
It cannot override the setting mode: observe.`,
		newModeShow(a), newModeSet(a, config.ModeObserve), newModeSet(a, config.ModeAct))
	cmd.Example = `  reconciler mode observe --reason "the numbers look wrong"`
	return cmd
}

func newModeShow(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "show",
		Short:   "Show the current mode and who set it",
		Example: "  reconciler mode show --output json",
		Args:    args(),
	}
	out := outputFlag(a, cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return a.withStore(cmd, func(ctx context.Context, store *pgstore.Store) error {
			now := a.mode(store).Now(ctx)
			if now.Unread != nil {
				return now.Unread
			}
			return printMode(out, now)
		})
	}
	return cmd
}

// modeWords is the help of the command that turns the switch to a mode.
var modeWords = map[string]struct{ short, long, example string }{
	config.ModeObserve: {
		short: "Stop making changes, but keep monitoring",
		long: `Every instance keeps deciding, reconciling and reporting, but sends no order messages and
changes nothing in Redis, claims or transfers. Only requests already in flight take
effect; unfinished work resumes later. Manual changes (reconcile --repair, task approve,
rebalance --apply, transfer create) are refused. Sales continue and orders are still
created. You can still pause, close and hold buckets.`,
		example: `  reconciler mode observe --reason "the numbers look wrong"`,
	},
	config.ModeAct: {
		short: "Allow changes again",
		long: `Every instance resumes making changes and completes unfinished work. Refused with the
setting mode: observe.`,
		example: `  reconciler mode act --reason "compared by hand, all is well"`,
	},
}

// newModeSet is the command that turns the switch to a mode.
func newModeSet(a *app, to string) *cobra.Command {
	words := modeWords[to]
	cmd := &cobra.Command{Use: to, Short: words.short, Long: words.long, Example: words.example, Args: args()}
	by := actFlags(cmd)
	out := outputFlag(a, cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := by.checkReason(cmd); err != nil {
			return err
		}
		return a.withStore(cmd, func(ctx context.Context, store *pgstore.Store) error {
			before, err := store.ModeSwitch(ctx)
			if err != nil {
				return err
			}
			now, err := a.mode(store).Set(ctx, to, by.actor, by.reason)
			if err != nil {
				return err
			}

			a.tellAlreadySo(before.Mode == to)

			return printMode(out, now)
		})
	}
	return cmd
}

func (a *app) mode(store *pgstore.Store) *mode.Switch {
	return mode.New(store, a.current.Config, false, slog.New(slog.DiscardHandler))
}

func printMode(out *result, now mode.State) error {
	v := apitypes.OfMode(now)
	return out.print(struct {
		Schema int           `json:"schema"`
		Mode   apitypes.Mode `json:"mode"`
	}{1, v}, func() error {
		rows := []table.Row{{"MODE", v.Mode}, {"SETTING", v.Configured}}
		switched := "never"
		if s := v.Switch; s != nil {
			switched = s.Mode + " by " + s.By + " at " + out.a.stamp(s.At) + ": " + s.Reason
		}
		return out.table("", nil, append(rows, table.Row{"SWITCH", switched}))
	})
}
