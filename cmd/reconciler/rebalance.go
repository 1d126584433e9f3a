package main

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/seckill/reconciler/internal/apitypes"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

type rebalanceFlags struct {
	plan, apply bool
	watch       time.Duration
}

func newRebalance(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rebalance",
		Short: "Move spare stock to sold-out buckets that still have demand",
		Long: `Counts each bucket's requests during --watch. A sold-out bucket with requests gets a share
of the other buckets' spare units. Each donor keeps as many units as it had requests,
and at least rebalance.keep.

--plan prints what each bucket would send or receive, and why. --apply makes the
transfers. With rebalance.enabled, the daemon rebalances automatically.

Exit status: 0, or 3 if not everything could be read or moved.`,
		Example: `  reconciler rebalance --plan
  reconciler rebalance --plan --activity 10001 --watch 10s --output json
  reconciler rebalance --apply --activity 10001`,
		Args: args(),
	}
	var given rebalanceFlags
	flags := cmd.Flags()
	flags.BoolVar(&given.plan, "plan", false, "only show what would be moved")
	flags.BoolVar(&given.apply, "apply", false, "make the transfers")
	flags.DurationVar(&given.watch, "watch", 2*time.Second, "`time` over which to measure demand")
	settingFlag(flags, "rebalance.keep", "keep", "minimum `units` that a bucket keeps")
	settingFlag(flags, "rebalance.share_percent", "share", "`percent` of a bucket's spare units to move")
	settingFlag(flags, "rebalance.max_units", "max-units", "maximum `units` to move per version")
	selected := selectorFlags(cmd, false)
	out := outputFlag(a, cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		switch {
		case given.plan == given.apply:
			return usageError(cmd, errors.New("say --plan or --apply"))
		case flags.Changed("bucket"):
			return usageError(cmd, errors.New("--bucket: a version is balanced as a whole"))
		}
		return a.withTransfers(cmd, func(ctx context.Context, s mover) error {
			a.explainEmpty(ctx, s.Postgres, selected.filter().Selection)
			if err := s.mode.Refusal(ctx); err != nil && given.apply {
				return err
			}
			if given.apply {
				if err := s.Authority.Verify(ctx); err != nil {
					return err
				}
			}
			f := selected.filter()
			tally := worker.NewTally()
			plans, err := s.balance(ctx, transfer.Filter{ActivityID: f.ActivityID, SKUID: f.SKUID, Version: f.Version}, given.watch, tally)
			if err != nil {
				return err
			}
			return a.rebalance(ctx, s, out, plans, given.apply, tally)
		})
	}
	return cmd
}

func (s mover) balancer() *transfer.Rebalancer {
	r := s.cfg.Rebalance
	return &transfer.Rebalancer{
		Planner: s.transfers.Planner, Demand: s.Redis, Actor: loginName(),
		Limits: transfer.Limits{Keep: r.Keep, Share: r.SharePercent, MinUnits: r.MinUnits, MaxUnits: r.MaxUnits, CoolDown: r.CoolDown},
	}
}

// balance looks twice, and plans for the versions that could be read both times. The
// others are noted in the tally.
func (s mover) balance(ctx context.Context, f transfer.Filter, watch time.Duration, tally *worker.Tally) ([]transfer.Plan, error) {
	b := s.balancer()
	first, err := b.Looks(ctx, f)
	if err != nil {
		return nil, err
	}
	select {
	case <-time.After(watch):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	second, err := b.Looks(ctx, f)
	if err != nil {
		return nil, err
	}
	before := map[reservation.VersionID]transfer.Look{}
	for _, look := range first {
		before[look.Books.Version.Key] = look
	}
	var plans []transfer.Plan
	for _, now := range second {
		last, known := before[now.Books.Version.Key]
		if unread := cmp.Or(now.Err, last.Err); unread != nil {
			tally.Failed(unread)
		} else if known {
			plans = append(plans, transfer.Rebalance(last, now, b.Limits, time.Now()))
		}
	}
	return plans, nil
}

// rebalance prints the plans and, if they are to be applied, makes the
// transfers.
func (a *app) rebalance(ctx context.Context, s mover, out *result, plans []transfer.Plan, apply bool, tally *worker.Tally) error {
	views := make([]apitypes.Rebalance, 0, len(plans))
	if apply && s.cfg.Mode != config.ModeAct {
		a.sayf("nothing is moved: mode is %s. Set it to act to allow transfers.", s.cfg.Mode)
		apply = false
	}
	var keys []reservation.VersionID
	for _, p := range plans {
		v := apitypes.OfRebalance(p)
		if apply && len(p.Moves) > 0 {
			keys = append(keys, p.Key)
			v.Transfers = nil
			for _, t := range s.balancer().Apply(ctx, p, tally) {
				v.Transfers = append(v.Transfers, apitypes.PlannedMove{DonorBucket: t.Donor, ReceiverBucket: t.Receiver, Amount: t.Amount, TransferID: t.ID})
			}
			v.Transfers = apitypes.NonNil(v.Transfers)
		}
		views = append(views, v)
	}
	s.driveAll(ctx, keys, tally)
	failure := tally.Err()
	none := "no running sale has both a sold-out bucket and one with stock"
	if failure != nil {
		none = "nothing to balance in what could be read"
	}
	err := printRebalance(out, views, none)
	if err == nil && failure != nil {
		return &verdict{exitIncomplete, failure}
	}
	return err
}

func printRebalance(out *result, views []apitypes.Rebalance, none string) error {
	return out.print(struct {
		Schema   int                  `json:"schema"`
		Versions []apitypes.Rebalance `json:"versions"`
	}{1, views}, func() error {
		var roles, moves []table.Row
		for _, v := range views {
			for _, b := range v.Buckets {
				roles = append(roles, table.Row{v.ActivityID, v.SKUID, v.ActivityVersion, b.BucketID, b.Available, b.Asked, b.Gives, b.Gets, b.Why})
			}
			for _, m := range v.Transfers {
				moves = append(moves, table.Row{v.ActivityID, v.SKUID, v.ActivityVersion, m.DonorBucket, m.ReceiverBucket, m.Amount, orDash(m.TransferID)})
			}
		}
		if err := out.table(none, table.Row{"ACTIVITY", "SKU", "VERSION", "BUCKET", "AVAILABLE", "ASKED", "GIVES", "GETS", "WHY"}, roles); err != nil || len(roles) == 0 {
			return err
		}
		if err := out.line(""); err != nil {
			return err
		}
		return out.table("nothing to move", table.Row{"ACTIVITY", "SKU", "VERSION", "FROM", "TO", "UNITS", "TRANSFER"}, moves)
	})
}
