package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/seckill/reconciler/internal/demo"
)

func newDemo(a *app) *cobra.Command {
	o := demo.Default()
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Break a whole flash sale on real services and watch the daemon repair it",
		Long: `Starts its own Redis, PostgreSQL and RocketMQ, and installs what is missing. Then it sells
to a crowd while processes die, messages get lost and Redis fails over. The daemon brings
every reservation to an end, moves leftover units to sold-out buckets, and puts the units
of unpaid orders on sale again. The result is counted independently of the daemon and
written to report.md and report.json. It ends with the account of the sale, which is checked
against that count and written to account.html. The services end with the demo.

It needs Linux, and uses Redis, PostgreSQL, Java and Maven from the PATH. It installs missing
ones with apt-get, or prints a micromamba command that installs them without root.
The services listen on 127.0.0.1. Only the broker's replication port is open on all
addresses, which RocketMQ cannot be told otherwise: it shows the demo's messages to anybody.

Exit status: 0 every promise was kept, 2 one was broken, 1 the demo itself failed.`,
		Example: "  reconciler demo\n  reconciler demo --users 3000 --units 1000 --seed 7",
		Args:    args(),
	}
	f := cmd.Flags()
	f.StringVar(&o.Dir, "dir", o.Dir, "`directory` for services, settings, logs and reports")
	f.IntVar(&o.Users, "users", o.Users, "`number` of users of the rush, each of whom tries once; those who are turned away ask again at the end")
	f.Int64Var(&o.Units, "units", o.Units, "`number` of units to sell")
	f.Int64Var(&o.Buckets, "buckets", o.Buckets, "`number` of stock buckets")
	f.Float64Var(&o.Rate, "rate", o.Rate, "`requests` per second")
	f.Uint64Var(&o.Seed, "seed", o.Seed, "`number` that seeds the random faults")
	f.Float64Var(&o.Share, "share", o.Share, fmt.Sprintf("`part` of the reservations that each fault hits, 0 to %g", demo.MaxShare()))
	f.Float64Var(&o.Unpaid, "unpaid", o.Unpaid, fmt.Sprintf("`part` of the users who do not pay in time, 0 to %g", demo.MaxUnpaid))
	f.DurationVar(&o.Limit, "limit", o.Limit, "`time` that each phase of the recovery may take")
	f.BoolVar(&o.Verbose, "verbose", false, "show every command and counter, and print the whole report instead of a summary")
	out := outputFlag(a, cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := o.Validate(); err != nil {
			return usageError(cmd, err)
		}
		var err error
		if o.Binary, err = os.Executable(); err != nil {
			return fmt.Errorf("find this program: %w", err)
		}
		plain := os.Getenv("NO_COLOR") != ""
		o.Progress, o.Terminal = a.stderr, isTerminal(a.stderr)
		o.Colour = o.Terminal && !plain
		report, err := demo.Run(cmd.Context(), o)
		err = errors.Join(err, report.Save(o.Dir))
		printErr := out.print(report, func() error {
			text := report.Summary
			if o.Verbose {
				text = report.Text
			}
			return out.line("%s\nreport: %s", styled(text(isTerminal(a.stdout) && !plain)), filepath.Join(o.Dir, "report.md"))
		})
		if err := errors.Join(err, printErr); err != nil {
			return err
		}
		if report.Verdict != demo.Kept {
			return &verdict{status: exitDrift, err: errors.New("a promise was broken: see the report")}
		}
		return nil
	}
	return cmd
}
