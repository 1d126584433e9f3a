package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/seckill/reconciler/internal/apitypes"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/mode"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/services"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

func newTransfer(a *app) *cobra.Command {
	cmd := group("transfer", "Move units between the buckets of a version",
		`A transfer moves units between two buckets of the same version. Units in transit cannot be
sold and are never lost: after a failover or crash the daemon retries the missing step, as
long as the version's keys exist.`,
		newTransferCreate(a), newTransferList(a), newTransferShow(a), newTransferCancel(a))
	cmd.Example = "  reconciler transfer list --open"
	return cmd
}

// mover is what commands about transfers work with.
type mover struct {
	*services.Services // guarded by the mode
	cfg                config.Config
	mode               *mode.Switch
	transfers          *transfer.Filler
}

// withTransfers runs do with PostgreSQL and Redis, and with what moves units.
func (a *app) withTransfers(cmd *cobra.Command, do func(context.Context, mover) error) error {
	return a.withScopes(cmd, func(ctx context.Context, svc *services.Services, c config.Config) error {
		switched := a.mode(svc.Postgres)
		guarded, err := svc.Guarded(switched.Permit)
		if err != nil {
			return err
		}
		return do(ctx, mover{Services: guarded, cfg: c, mode: switched, transfers: guarded.Allocator.As(loginName()).Filler()})
	})
}

func newTransferCreate(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "create",
		Short: "Move units from one bucket to another",
		Long: `Records a transfer between two buckets of one version in PostgreSQL, for the daemon to
execute. With --wait this command also executes it, and exits when it completes. Transfers
are all or nothing: if the source bucket has too few units by then, the transfer is
cancelled.

Both buckets must be ACTIVE or PAUSED and not held, and the version's counters must add
up. CLOSED buckets move units only to cover a deficit in the destination bucket. A bucket
cannot be a source if Redis has lost some of its reservations, which need its units, or if
its units may belong to orders without a version. A bucket allows 1,000 transfers and
stock adjustments. With the setting mode: observe the command only validates. It is
refused while the mode is switched to observe.

Exit status: 0 recorded (completed, with --wait); 1 refused or cancelled; 3 a dependency
is unreachable, or the transfer has not finished yet.`,
		Example: `  reconciler transfer create --activity 10001 --sku 88001 --version 7 --from 0 --to 3 --units 50 --reason "bucket 3 sells faster"
  reconciler transfer create --activity 10001 --sku 88001 --version 7 --from 0 --to 3 --units 50 --reason "last units" --wait`,
		Args: args(),
	}
	var r transfer.Request
	var wait bool
	var patience time.Duration
	flags := cmd.Flags()
	flags.StringVar(&r.Key.ActivityID, "activity", "", "activity `id`")
	flags.StringVar(&r.Key.SKUID, "sku", "", "SKU `id`")
	flags.Int64Var(&r.Key.Version, "version", 0, "activity `version`")
	flags.Int64Var(&r.Donor, "from", 0, "source `bucket`")
	flags.Int64Var(&r.Receiver, "to", 0, "destination `bucket`")
	flags.Int64Var(&r.Amount, "units", 0, "`number` of units")
	flags.BoolVar(&wait, "wait", false, "execute the transfer and wait for it to complete")
	flags.DurationVar(&patience, "patience", 30*time.Second, "with --wait: maximum `duration` to keep trying")
	require(cmd, "activity", "sku", "version", "from", "to", "units")
	by := actFlags(cmd)
	out := outputFlag(a, cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := by.checkReason(cmd); err != nil {
			return err
		}
		r.Reason, r.Actor = by.reason, by.actor
		return a.withTransfers(cmd, func(ctx context.Context, s mover) error {
			return a.createTransfer(ctx, s, out, r, wait, patience)
		})
	}
	return cmd
}

func (a *app) createTransfer(ctx context.Context, s mover, out *result, r transfer.Request, wait bool, patience time.Duration) error {
	if err := s.mode.Refusal(ctx); err != nil {
		return err
	}
	if err := s.Authority.Verify(ctx); err != nil {
		return err
	}
	plan := s.transfers.Planner.Plan
	if s.cfg.Mode != config.ModeAct {
		plan = s.transfers.Planner.Propose
	}
	row, warnings, err := plan(ctx, r)
	if err != nil {
		return refusal(err)
	}
	for _, w := range warnings {
		a.sayf("warning: %s", w)
	}
	if s.cfg.Mode != config.ModeAct {
		a.sayf("nothing is recorded: mode is %s. Set it to act to allow transfers.", s.cfg.Mode)
		return printTransfer(out, apitypes.LiveTransfer{Transfer: apitypes.OfTransfer(row), Next: string(transfer.Wait), Why: "mode is " + s.cfg.Mode})
	}
	if !wait {
		a.sayWhoDrives(ctx, s.Postgres)
		return showTransfer(ctx, s, out, row)
	}
	err = s.drive(ctx, row.ID, patience)
	return errors.Join(showTransfer(context.WithoutCancel(ctx), s, out, row), err)
}

// sayWhoDrives says who will carry out a transfer that is only journalled.
func (a *app) sayWhoDrives(ctx context.Context, store *pgstore.Store) {
	holder, err := store.LeaseHolder(ctx, pgstore.LeaseDaemon)
	switch {
	case err != nil || !holder.Held:
		a.sayf("no daemon is the leader now: the transfer runs once there is one. Repeating this command would plan a second one")
	default:
		a.sayf("the daemon's transfer job will run it: see `reconciler transfer show`")
	}
}

// refusal gives exit status 3 to a plan that failed for lack of evidence.
func refusal(err error) error {
	if errors.Is(err, transfer.ErrUnreadable) || errors.Is(err, transfer.ErrMoving) {
		return &verdict{exitIncomplete, err}
	}
	return err
}

var errNotDone = errors.New("the transfer is not done yet: see what it waits for in `next`")

// drivePause is the pause between two tries.
const drivePause = 200 * time.Millisecond

// drive carries a transfer out. The daemon may be doing the same.
func (s mover) drive(ctx context.Context, id string, patience time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		row, err := s.Postgres.Transfer(ctx, id)
		if err != nil {
			return err
		}
		if _, err = s.transfers.Worker.Drive(ctx, transfer.FilterOf(row.Key)); err == nil {
			row, err = s.Postgres.Transfer(ctx, id)
		}
		switch {
		case err == nil && row.State == transfer.Done:
			return nil
		case err == nil && row.State == transfer.Cancelled:
			return errors.New("the transfer was cancelled: " + row.Reason)
		case err != nil && ctx.Err() == nil:
			err = fmt.Errorf("drive transfer %s: %w", id, err)
		}
		select {
		case <-ctx.Done():
			return &verdict{exitIncomplete, errors.Join(errNotDone, err)}
		case <-time.After(drivePause):
		}
	}
}

func newTransferList(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the transfers in the journal, newest first",
		Long: `Lists the journal. Each row shows the last known state; use transfer show for the live
state. Stock adjustments appear as transfers from or to the shop, which is bucket -1 in
JSON.`,
		Example: "  reconciler transfer list --open\n  reconciler transfer list --activity 10001 --limit 20 --output json",
		Args:    args(),
	}
	var f pgstore.TransferFilter
	var version int64
	cmd.Flags().StringVar(&f.ActivityID, "activity", "", "filter by activity `id`")
	cmd.Flags().StringVar(&f.SKUID, "sku", "", "filter by SKU `id`")
	cmd.Flags().Int64Var(&version, "version", 0, "filter by activity `version`")
	cmd.Flags().BoolVar(&f.Open, "open", false, "only unfinished transfers")
	cmd.Flags().IntVar(&f.Limit, "limit", 0, "maximum rows to list (0: no limit)")
	out := outputFlag(a, cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if cmd.Flags().Changed("version") {
			f.Version = &version
		}
		return a.withStore(cmd, func(ctx context.Context, store *pgstore.Store) error {
			transfers, err := store.Transfers(ctx, f)
			if err != nil {
				return err
			}
			if len(transfers) == 0 {
				a.explainEmpty(ctx, store, f.Selection)
			}
			return printTransfers(out, transfers)
		})
	}
	return cmd
}

func printTransfers(out *result, transfers []transfer.Transfer) error {
	views := make([]apitypes.Transfer, 0, len(transfers))
	rows := make([]table.Row, 0, len(transfers))
	for _, t := range transfers {
		views = append(views, apitypes.OfTransfer(t))
		rows = append(rows, table.Row{
			t.ID, t.Key.ActivityID, t.Key.SKUID, t.Key.Version, bucketOrShop(t.Donor), bucketOrShop(t.Receiver), t.Amount, t.State, out.a.stamp(t.CreatedAt), t.CreatedBy, orDash(t.Reason),
		})
	}
	return out.print(struct {
		Schema    int                 `json:"schema"`
		Transfers []apitypes.Transfer `json:"transfers"`
	}{1, views}, func() error {
		return out.table("no transfers", table.Row{
			"TRANSFER", "ACTIVITY", "SKU", "VERSION", "FROM", "TO", "UNITS", "STATE", "CREATED", "BY", "REASON",
		}, rows)
	})
}

func newTransferShow(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "show ID",
		Short: "Show a transfer's live state and next step",
		Long: `Reads the journal, and both buckets and their markers in Redis. It shows how many units
left the source and reached the destination, what must happen next, and why. It changes
nothing.

Exit status: 0, or 3 if part of the version could not be read.`,
		Example: "  reconciler transfer show 20260301T100000Z-abcdefghij",
		Args:    args("ID"),
	}
	out := outputFlag(a, cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return a.withTransfers(cmd, func(ctx context.Context, s mover) error {
			row, err := s.Postgres.Transfer(ctx, args[0])
			if err != nil {
				return err
			}
			return showTransfer(ctx, s, out, row)
		})
	}
	return cmd
}

func showTransfer(ctx context.Context, s mover, out *result, row transfer.Transfer) error {
	books, pair, err := s.Sales.LiveTransfer(ctx, row)
	if errors.Is(err, sales.ErrPastRetention) {
		return printTransfer(out, apitypes.LiveTransfer{Transfer: apitypes.OfTransfer(row), Next: string(transfer.Rest), Why: err.Error()})
	}
	if err != nil {
		return err
	}
	v := apitypes.OfLiveTransfer(books, pair)
	if err := printTransfer(out, v); err != nil {
		return err
	}
	if v.Error != "" {
		return &verdict{exitIncomplete, errors.New(v.Error)}
	}
	return nil
}

func printTransfer(out *result, v apitypes.LiveTransfer) error {
	return out.print(struct {
		Schema   int                   `json:"schema"`
		Transfer apitypes.LiveTransfer `json:"transfer"`
	}{1, v}, func() error {
		rows := []table.Row{
			{"TRANSFER", v.TransferID},
			{"VERSION", fmt.Sprintf("a:%s:s:%s:v:%d", v.ActivityID, v.SKUID, v.ActivityVersion)},
			{"UNITS", fmt.Sprintf("%d from %s to %s", v.Amount, sideName(v.DonorBucket), sideName(v.ReceiverBucket))},
			{"JOURNAL", v.State + " since " + out.a.stamp(v.UpdatedAt)},
			{"CREATED", out.a.stamp(v.CreatedAt) + " by " + v.CreatedBy},
			{"REASON", orDash(v.Reason)},
			{"OUT", out.a.sideText(v.Donor)},
			{"IN", out.a.sideText(v.Receiver)},
			{"NEXT", v.Next + ": " + v.Why},
		}
		return out.table("", nil, rows)
	})
}

func bucketOrShop(side int64) any {
	if side == transfer.Shop {
		return "shop"
	}
	return side
}

func sideName(side int64) string {
	if side == transfer.Shop {
		return "the shop"
	}
	return fmt.Sprint("bucket ", side)
}

func (a *app) sideText(s *apitypes.TransferSide) string {
	if s == nil {
		return "not read"
	}
	if s.State == apitypes.StateShop {
		return fmt.Sprintf("%d, booked in PostgreSQL", s.Moved)
	}
	when := ""
	if s.MovedAt != nil {
		when = " at " + a.stamp(*s.MovedAt)
	}
	text := fmt.Sprintf("%d%s; the bucket is %s with %d units, %d available", s.Moved, when, s.State, s.Initial, s.Available)
	if s.Initial != s.Expected {
		text += fmt.Sprintf("; %d units were expected", s.Expected)
	}
	return text
}

func newTransferCancel(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cancel ID",
		Short: "Cancel a transfer that has not started",
		Long: `Cancels a transfer if no units have left the source bucket. A transfer that has started
always completes; create another one to move the units back.`,
		Example: `  reconciler transfer cancel 20260301T100000Z-abcdefghij --reason "wrong bucket"`,
		Args:    args("ID"),
	}
	by := actFlags(cmd)
	out := outputFlag(a, cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := by.checkReason(cmd); err != nil {
			return err
		}
		return a.withTransfers(cmd, func(ctx context.Context, s mover) error {
			row, err := s.Sales.CancelTransfer(ctx, sales.CancelTransferRequest{ID: args[0], Actor: by.actor, Reason: by.reason})
			if err != nil {
				return refusal(err)
			}
			return showTransfer(ctx, s, out, row)
		})
	}
	return cmd
}

// driveAll carries out the transfers of the versions.
func (s mover) driveAll(ctx context.Context, keys []reservation.VersionID, tally *worker.Tally) {
	for _, key := range keys {
		one, err := s.transfers.Worker.Drive(ctx, transfer.FilterOf(key))
		tally.Failed(err)
		for name, n := range one.Done {
			tally.Did(name, n)
		}
	}
}
