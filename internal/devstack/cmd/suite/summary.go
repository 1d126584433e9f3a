package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/seckill/reconciler/internal/devstack/seeded"
)

func printTimings(out io.Writer, results []*result) error {
	slices.SortStableFunc(results, func(a, b *result) int { return cmp.Compare(b.seconds, a.seconds) })
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nSECONDS\tPACKAGE\tSLOWEST TEST")
	for _, r := range results {
		if r.slowest.Test == "" {
			fmt.Fprintf(table, "%7.1f\t%s\t\n", r.seconds, r.name)
			continue
		}
		fmt.Fprintf(table, "%7.1f\t%s\t%s (%.1f s)\n", r.seconds, r.name, r.slowest.Test, r.slowest.Seconds)
	}
	return table.Flush()
}

// summarize prints the last lines of a run and returns an error if it is red.
func summarize(out io.Writer, results []*result, seed string) error {
	passed, failed := 0, 0
	for _, r := range results {
		last := cmp.Or(r.second, r)
		passed += last.passed
		switch {
		case last.failed:
			failed += max(1, len(last.failedTests))
			fmt.Fprintf(out, "FAILED %s (%s): %s", r.name, cmp.Or(last.finalCause, "twice"), culprits(last))
		case r.failed:
			fmt.Fprintf(out, "FLAKY %s (passed the second time; fix it): %s", r.name, culprits(r))
		default:
			continue
		}
		fmt.Fprintf(out, "; repeat it with %s=%s\n", seeded.Variable, seed)
	}
	fmt.Fprintf(out, "%d passed, %d failed\n", passed, failed)
	switch {
	case failed > 0:
		return errFailed
	case passed == 0:
		return errNoTests
	}
	return nil
}

func culprits(r *result) string {
	return cmp.Or(strings.Join(r.failedTests, ", "), "the package as a whole")
}
