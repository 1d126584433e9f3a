package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/seckill/reconciler/internal/adopt"
	"github.com/seckill/reconciler/internal/check"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/doctor"
	"github.com/seckill/reconciler/internal/services"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reconcile/render"
)

func newAdopt(a *app) *cobra.Command {
	cmd := group("adopt", "Install the reconciler in an existing shop",
		"`plan` writes the installation plan to four files, and `apply` runs it. See docs/adopt/adopting.md.",
		newAdoptPlan(a), newAdoptApply(a))
	cmd.Example = "  reconciler adopt plan adoption --redis redis-1:6379 --postgres postgres://reader@db/shop --rocketmq mq-1:9876"
	return cmd
}

func newAdoptPlan(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "plan DIR",
		Short: "Check the shop and generate the installation files",
		Long: `Runs ` + "`reconciler check`" + `, with the same permissions, and writes these files to DIR:

  config.yaml  the daemon's settings, with the topic, group and format of the gateway's messages
  orders.sql   the SELECT through which the daemon reads your orders
  setup.sql    roles, indexes, grants and the trigger on your order table
  undo.sql     reverts setup.sql

No service is modified. It prompts for anything that it cannot detect, or marks it with a
comment in the file. This includes the order table, unless the data identifies it. With
--orders FILE, the trigger is installed on a table that your SELECT reads. The output ends
with what will change for your applications.

A rerun replaces the plan in DIR, unless that was edited or partly applied, or is for
another database. To keep an edited SELECT, pass it as --orders DIR/orders.sql.

Exit status: 0 files written, regardless of findings; 1 nothing written; 3 something could
not be found.`,
		Example: "  reconciler adopt plan adoption --redis redis-1:6379 --postgres postgres://reader@db/shop --rocketmq mq-1:9876 --cancelled status=40",
		Args:    args("DIR"),
	}
	given := newCheckFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		dir := args[0]
		replaces := adopt.Exists(dir)
		found, err := a.check(cmd, given, func(found *check.Result, shop *pgstore.Shop) error {
			return adopt.Plan{Found: found, Settings: a.current}.Write(cmd.Context(), dir, shop)
		})
		if err != nil {
			return err
		}
		if err := a.printCheck(render.FormatTable, found); err != nil {
			return err
		}
		marks, err := adopt.Marks(dir)
		if err != nil {
			return err
		}
		warnings, err := adopt.Warnings(dir)
		if err != nil {
			return err
		}
		a.printLines(a.stdout, texts.Text{}, texts.Say("adopt.planned", "dir", dir))
		if replaces {
			a.printLines(a.stdout, texts.Say("adopt.replaced"))
		}
		for _, warning := range warnings {
			a.printLines(a.stdout, texts.Say("adopt.warning", "text", warning))
		}
		if len(marks) > 0 {
			a.printLines(a.stdout, texts.Say("adopt.marks", "n", len(marks)))
		}
		for _, mark := range marks {
			a.printLines(a.stdout, texts.Verbatim("  "+mark))
		}
		a.printLines(a.stdout, texts.Say("adopt.next_apply", "dir", dir), texts.Text{})
		a.printLines(a.stdout, adopt.Plan{Found: found}.Impact()...)
		return nil
	}
	return cmd
}

func newAdoptApply(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "apply DIR",
		Short: "Apply a plan and verify the result",
		Long: `Runs DIR/setup.sql with one privileged login: a superuser, or a role that owns the order
table and can create roles and schemas. Each lock wait is limited to 0.4 s, so it can run
during a sale. If it is interrupted, run it again.

It then uses DIR/config.yaml, as the daemon will, to register the sales that have orders
and run doctor and a deep reconciliation. It does not start the daemon or release
anything.

Exit status: 0 installed and consistent, 1 not installed or something is broken,
2 installed, and there is drift for the daemon to repair, 3 something could not be read.`,
		Example: "  reconciler adopt apply adoption --postgres postgres://postgres@db/shop",
		Args:    args("DIR"),
	}
	settingFlag(cmd.Flags(), "postgres.migrate_url", "postgres", "`URL` of the database with the privileged login")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		dir := args[0]
		if a.configFile == "" {
			a.configFile = filepath.Join(dir, adopt.ConfigFile)
		}
		loaded, err := a.settings(cmd)
		if err != nil {
			return err
		}
		if loaded.Config.Postgres.MigrateURL == "" {
			return usageError(cmd, errors.New("--postgres is missing: the URL of the database with a privileged login"))
		}
		if err := adopt.Apply(a.reportingWaits(cmd.Context()), dir, loaded.Config.Postgres.MigrateString(), func(step string) { a.sayf("%s", step) }); err != nil {
			return err
		}
		return a.verifyAdoption(cmd, loaded.Config)
	}
	return cmd
}

// verifyAdoption goes on after a sale that cannot be imported, so that one run shows all that is wrong.
func (a *app) verifyAdoption(cmd *cobra.Command, c config.Config) error {
	out := &result{a: a, format: choice{value: render.FormatTable}}
	var notImported error
	err := a.withScopes(cmd, func(ctx context.Context, svc *services.Services, _ config.Config) error {
		notImported = a.importAll(ctx, svc, out, loginName())
		return nil
	})
	if err != nil {
		return fmt.Errorf("the database is prepared, but the daemon's settings in %s do not work. Correct them, or grant its login access, and run this again: %w", a.configFile, err)
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), max(time.Minute, 2*c.Postgres.StatementTimeout))
	defer cancel()
	examined := doctor.Examine(ctx, c)
	fmt.Fprintln(a.stdout)
	if err := printExamination(out, examined, false); err != nil {
		return err
	}
	report, err := a.reconcile(cmd.Context(), c, reconcile.Options{Deep: true, Rate: c.Reconcile.Rate}, reconcileFlags{actor: loginName()})
	if err != nil {
		return err
	}
	fmt.Fprintln(a.stdout)
	if err := render.WriteInZone(a.stdout, render.FormatTable, c.Language, c.Zone(), report); err != nil {
		return err
	}
	if err := errors.Join(notImported, examinationVerdict(examined)); err != nil {
		return fmt.Errorf("the database is prepared, but the daemon could not do all its work. Fix the following, and run this again:\n%w", err)
	}
	a.printLines(a.stdout, texts.Text{}, texts.Say("adopt.applied", "file", a.configFile))
	return reportVerdict(report)
}
