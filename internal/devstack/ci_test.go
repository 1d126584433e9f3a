package devstack

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The scripts run in a copy, with a Makefile whose targets pass unless the case defines them.
func TestVerdictsOfCIAndTheReleaseCheck(t *testing.T) {
	for _, c := range []struct {
		command, rule string
		passes        bool
		steps         string
	}{
		{".ci/run", "lint: ; false", false, "FAILED lint"},
		{".ci/run", "test: ; false", false, "ok lint FAILED test ok services ok integration ok race ok slow ok upgrade"},
		{".ci/run", "test: ; echo FLAKY", true, "ok lint FLAKY test ok services ok integration ok race ok slow ok upgrade"},
		{".ci/release-check browser macos", "", true, "ok browser ok macos"},
		{".ci/release-check browser macos", "test-browser: ; echo FLAKY", false, "FLAKY browser ok macos"},
		{".ci/release-check browser macos", "test-browser: ; false", false, "FAILED browser ok macos"},
		{".ci/release-check browser mcaos", "", false, ""},
	} {
		dir := t.TempDir()
		if err := os.CopyFS(filepath.Join(dir, ".ci"), os.DirFS("../../.ci")); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "Makefile"), []byte(".DEFAULT: ; true\n"+c.rule+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		script := exec.CommandContext(t.Context(), "bash", strings.Fields(c.command)...)
		script.Dir = dir
		out, err := script.CombinedOutput()
		var steps []string
		for _, line := range regexp.MustCompile(`(?m)^(\w+) +(\w+) +\d+ s `).FindAllStringSubmatch(string(out), -1) {
			steps = append(steps, line[1:]...)
		}
		if (err == nil) != c.passes || strings.Join(steps, " ") != c.steps {
			t.Errorf("%s with %q: %v\n%s", c.command, c.rule, err, out)
		}
	}
}
