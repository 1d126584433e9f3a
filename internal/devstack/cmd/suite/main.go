// Command suite runs `go test` for the Makefile's targets:
//
//	suite [-timings] [-tier TAG [-with TAG]] PACKAGE… [-- FLAG OF GO TEST…]
//
// A package that fails runs once more at the end, alone and with the same seed. If it passes
// then, it is listed as flaky and the run is green. A data race, a failed property and a
// failed build get no second run. The last line is the verdict.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"syscall"

	"github.com/seckill/reconciler/internal/devstack/seeded"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "suite:", err)
		os.Exit(1)
	}
}

var (
	errFailed  = errors.New("tests have failed; their output is above")
	errNoTests = errors.New("no test has run; check the packages and the pattern of -run")
)

func run(ctx context.Context, args []string, out io.Writer) error {
	tests := goTest{out: out}
	if i := slices.Index(args, "--"); i >= 0 {
		args, tests.flags = args[:i], args[i+1:]
	}
	flags := flag.NewFlagSet("suite", flag.ContinueOnError)
	flags.StringVar(&tests.tier, "tier", "", "run only the tests behind this build tag, such as slow")
	flags.StringVar(&tests.with, "with", "", "a build tag of files that the tier needs, whose tests are not run")
	timings := flags.Bool("timings", false, "list the duration of each package, slowest first")
	if err := flags.Parse(args); err != nil {
		return err
	}
	tests.seed = cmp.Or(os.Getenv(seeded.Variable), strconv.Itoa(1+rand.IntN(1e9))) //nolint:gosec // a seed is no secret

	packages, err := packagesOf(ctx, tests.tier, tests.with, flags.Args())
	if err != nil {
		return err
	}
	if len(packages) == 0 {
		return errNoTests
	}
	results, err := tests.run(ctx, packages...)
	if err != nil {
		return err
	}
	for _, first := range results {
		if !first.failed || first.finalCause != "" {
			continue
		}
		fmt.Fprintf(out, "\n%s has failed and runs once more, with the same seed\n", first.name)
		again, err := tests.run(ctx, first.name)
		if err != nil {
			return err
		}
		first.second = again[0]
	}
	if *timings {
		if err := printTimings(out, results); err != nil {
			return err
		}
	}
	return summarize(out, results, tests.seed)
}
