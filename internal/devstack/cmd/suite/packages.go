package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// packagesOf lists the packages that have tests of the tier. Those with the most test files
// come first, so that the longest one does not run alone at the end.
func packagesOf(ctx context.Context, tier, with string, patterns []string) ([]string, error) {
	files, err := countTestFiles(ctx, tier+","+with, patterns)
	if err != nil {
		return nil, err
	}
	if tier != "" {
		others, err := countTestFiles(ctx, with, patterns)
		if err != nil {
			return nil, err
		}
		for name, n := range others {
			files[name] -= n
		}
	}
	maps.DeleteFunc(files, func(_ string, n int) bool { return n <= 0 })
	return slices.SortedFunc(maps.Keys(files), func(a, b string) int {
		return cmp.Or(cmp.Compare(files[b], files[a]), cmp.Compare(a, b))
	}), nil
}

// countTestFiles counts each package's test files under the build tags. A package that cannot be
// read counts as one, so that `go test` tells what is wrong with it.
func countTestFiles(ctx context.Context, tags string, patterns []string) (map[string]int, error) {
	const format = `{{.ImportPath}} {{join .TestGoFiles " "}} {{join .XTestGoFiles " "}} {{if and .Error (not .IgnoredGoFiles)}}unreadable{{end}}`
	cmd := exec.CommandContext(ctx, "go", append([]string{"list", "-e", "-find", "-tags", tags, "-f", format}, patterns...)...)
	cmd.Stderr = os.Stderr
	listed, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("list the packages: %w", err)
	}
	files := map[string]int{}
	for line := range strings.Lines(string(listed)) {
		words := strings.Fields(line)
		files[words[0]] = len(words) - 1
	}
	return files, nil
}
