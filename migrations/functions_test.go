package migrations

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var definition = regexp.MustCompile(`(?i)CREATE (?:OR REPLACE )?(?:FUNCTION|PROCEDURE) seckill\.(\w+)`)

func TestReadmeNamesTheStepOfEachFunction(t *testing.T) {
	t.Parallel()
	steps, err := filepath.Glob("sql/*.sql")
	if err != nil {
		t.Fatal(err)
	}
	newest := map[string]string{}
	for _, step := range steps {
		up, _, _ := strings.Cut(readFile(t, step), "+goose Down")
		for _, match := range definition.FindAllStringSubmatch(up, -1) {
			newest[match[1]] = step
		}
	}
	var want strings.Builder
	want.WriteString("| step | functions |\n|---|---|\n")
	for _, step := range steps {
		names := slices.DeleteFunc(slices.Sorted(maps.Keys(newest)), func(name string) bool { return newest[name] != step })
		if len(names) > 0 {
			fmt.Fprintf(&want, "| [%s](%s) | `%s` |\n", filepath.Base(step), step, strings.Join(names, "`, `"))
		}
	}
	if len(newest) == 0 || !strings.HasSuffix(readFile(t, "README.md"), want.String()) {
		t.Errorf("README.md must end with this table:\n%s", &want)
	}
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
