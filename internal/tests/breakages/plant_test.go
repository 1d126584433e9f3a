//go:build breakages

package breakages

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/devstack/stacktest"
)

func TestBreakagesAreCaught(t *testing.T) {
	t.Setenv(stacktest.DirVariable, stacktest.Shared(t).Dir())
	root := copyCheckout(t)
	sound := map[[2]string]string{} // the output of each test without a breakage; some catch several
	for _, b := range list(t) {
		t.Run(b.Name, func(t *testing.T) {
			test := [2]string{b.Package, b.Test}
			if sound[test] == "" {
				sound[test] = b.runTest(t, root)
			}
			if out := sound[test]; !strings.Contains(out, "--- PASS: "+b.Test+" ") {
				t.Fatalf("%s does not pass without the breakage, so its failure would prove nothing:\n%s", b.Test, out)
			}
			b.plant(t, root)
			if out := b.runTest(t, root); !strings.Contains(out, "--- FAIL: "+b.Test+" ") || !strings.Contains(out, b.Reports) {
				t.Fatalf("%s does not catch it:\n%s", b.Test, out)
			}
			t.Logf("caught by %s of %s", b.Test, b.Package)
		})
	}
}

// copyCheckout copies the sources as they are now, committed or not.
func copyCheckout(t *testing.T) string {
	t.Helper()
	root := t.TempDir()
	const script = `git ls-files -z --cached --others --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x -C "$0"`
	cmd := exec.CommandContext(t.Context(), "bash", "-o", "pipefail", "-c", script, root)
	cmd.Dir = checkout
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("copy the checkout: %v\n%s", err, out)
	}
	return root
}

// plant changes the copy until the test ends.
func (b breakage) plant(t *testing.T, root string) {
	t.Helper()
	path := lastWith(t, filepath.Join(root, b.File), b.Find)
	write := func(text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	sound := read(t, path)
	write(strings.Replace(sound, b.Find, b.Replace, 1))
	t.Cleanup(func() { write(sound) })
}

// runTest returns the test's output. The exit status would not tell a failed test from a failed build.
func (b breakage) runTest(t *testing.T, root string) string {
	t.Helper()
	const unoptimized = "-gcflags=./...=-N -l -dwarf=false" // recompiling takes longer than the tests
	cmd := exec.CommandContext(t.Context(), "go", "test", "-trimpath", "-vet=off", unoptimized,
		"-count=1", "-v", "-failfast", "-tags=integration,slow", "-run=^"+b.Test+"$", "./"+b.Package)
	cmd.Dir = root
	out, _ := cmd.CombinedOutput()
	return string(out)
}
