//go:build slow

package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/devstack/seeded"
)

func TestSlowVerdicts(t *testing.T) {
	const only = "./testdata/sample -- -rapid.nofailfile -run "
	for _, c := range []struct {
		name, args string
		want       error
		runs       int
		says       []string
	}{
		{"pass", only + "TestPasses", nil, 1, []string{"1 passed, 0 failed"}},
		{"timings", "-timings " + only + "TestPasses", nil, 1, []string{"SLOWEST TEST", "1 passed, 0 failed"}},
		{"flaky", only + "TestFailsOnce", nil, 2, []string{"too late", "FLAKY", "TestFailsOnce; repeat it with TEST_SEED="}},
		{"second failure", only + "TestFailsAlways", errFailed, 2, []string{"wrong each time", "(twice): TestFailsAlways"}},
		{"crash", only + "TestExits", errFailed, 2, []string{"last words", "0 passed, 1 failed"}},
		{"property", only + "TestPropertyFailsOnce", errFailed, 1, []string{failedProperty}},
		{"rapid", only + "TestRapidFailsOnce", errFailed, 1, []string{failedProperty}},
		{"race", only + "TestRacesOnce", errFailed, 1, []string{dataRace}},
		{"build", "./testdata/broken", errFailed, 0, []string{"undefined: missing", failedBuild}},
		{"misspelt package", "./testdata/smaple", errFailed, 0, []string{"smaple"}},
		{"misspelt test", only + "TestPases", errNoTests, 0, nil},
		{"tier", "-tier slow ./testdata/sample ./testdata/broken", nil, 1, []string{"1 passed, 0 failed"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			notes := filepath.Join(t.TempDir(), "runs")
			t.Setenv("SAMPLE_RUNS", notes)
			t.Setenv(seeded.Variable, "")
			var out strings.Builder
			if err := run(t.Context(), strings.Fields(c.args), &out); !errors.Is(err, c.want) {
				t.Errorf("got %v, want %v", err, c.want)
			}
			for _, text := range c.says {
				if !strings.Contains(out.String(), text) {
					t.Errorf("the output lacks %q:\n%s", text, &out)
				}
			}
			noted, _ := os.ReadFile(notes)
			if drawn := strings.Fields(string(noted)); len(drawn) != c.runs || c.runs == 2 && drawn[0] != drawn[1] {
				t.Errorf("the runs drew %v, want %d runs with the same number", drawn, c.runs)
			}
		})
	}
}
