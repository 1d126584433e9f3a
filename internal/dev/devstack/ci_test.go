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
		{".ci/run", "test: ; false", false, "ok lint FAILED test ok services ok integration ok restart ok slow"},
		{".ci/run", "test: ; echo FLAKY", true, "ok lint FLAKY test ok services ok integration ok restart ok slow"},
		{".ci/release-check browser macos", "", true, "ok browser ok macos"},
		{".ci/release-check browser macos", "test-browser: ; echo FLAKY", false, "FLAKY browser ok macos"},
		{".ci/release-check browser macos", "test-browser: ; false", false, "FAILED browser ok macos"},
		{".ci/release-check browser mcaos", "", false, ""},
	} {
		dir := t.TempDir()
		if err := os.CopyFS(filepath.Join(dir, ".ci"), os.DirFS("../../../.ci")); err != nil {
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

// The Makefile gives all other targets a fixed seed. Here the release check's only step prints the one that it gets.
func TestTheReleaseCheckDrawsANewSeedUnlessGivenOne(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(filepath.Join(dir, ".ci"), os.DirFS("../../../.ci")); err != nil {
		t.Fatal(err)
	}

	original, err := filepath.Abs("../../../Makefile")
	if err != nil {
		t.Fatal(err)
	}

	if err := os.WriteFile(filepath.Join(dir, "Makefile"), []byte("model: ; @echo seed $$TEST_SEED\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		args, env []string
		want      string
	}{
		{want: `\d{10}`},
		{args: []string{"TEST_SEED=1"}, want: "1"},
		{env: []string{"TEST_SEED=7"}, want: "7"},
	} {
		check := exec.CommandContext(t.Context(), "make", append(c.args, "-f", original, "release-check", "STEPS=model")...)
		check.Dir = dir
		check.Env = append([]string{"PATH=" + os.Getenv("PATH")}, c.env...)

		out, err := check.CombinedOutput()
		if err != nil || !regexp.MustCompile(`(?m)^seed `+c.want+`$`).Match(out) {
			t.Errorf("with the arguments %q and the variables %q, want the seed %s: %v\n%s", c.args, c.env, c.want, err, out)
		}
	}
}
