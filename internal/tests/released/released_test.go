package released

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/devstack/stacktest"
)

var record = flag.String("record", "", "add what the checkout in this `directory` shows to the lists")

func TestNothingIsLost(t *testing.T) {
	t.Parallel()
	if *record != "" {
		recordRelease(t, *record)
	}
	now := readSurface(t, "../../..", stacktest.Program(t))
	lists := now.lists(t)
	lists["names"] = now.texts()
	for name, present := range lists {
		for _, released := range readList(t, name) {
			kept := func(item string) bool { return item == released || name == "json" && hasFields(item, released) }
			if !slices.ContainsFunc(present, kept) {
				t.Errorf("%s: %q was released and is gone. Programs rely on it: bring it back, or leave an alias", name, released)
			}
		}
	}
}

// A database never runs a step twice, so an edit would reach only new installations.
func TestReleasedMigrationsAreUnchanged(t *testing.T) {
	t.Parallel()
	present := migrationChecksums(t, "../../..")
	for _, released := range readList(t, "migrations") {
		if !slices.Contains(present, released) {
			t.Errorf("migrations/%s was released and has changed or is gone. Restore it, and write a new step", strings.Fields(released)[0])
		}
	}
}

func migrationChecksums(t *testing.T, root string) (lines []string) {
	t.Helper()
	dir := filepath.Join(root, "migrations")
	steps, err := fs.Glob(os.DirFS(dir), "*/*.sql")
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range steps {
		lines = append(lines, fmt.Sprintf("%s %x", step, sha256.Sum256([]byte(read(t, filepath.Join(dir, step))))))
	}
	return lines
}

func (s surface) lists(t *testing.T) map[string][]string {
	t.Helper()
	return map[string][]string{
		"commands": s.commands(t), "settings": s.settings(t), "metrics": s.metrics(t),
		"routes": s.routes(), "json": s.jsonObjects(), "constants": s.constants(),
	}
}

func hasFields(object, wanted string) bool {
	fields := strings.Fields(object)
	return !slices.ContainsFunc(strings.Fields(wanted), func(field string) bool { return !slices.Contains(fields, field) })
}

func recordRelease(t *testing.T, root string) {
	t.Helper()
	program := filepath.Join(t.TempDir(), "reconciler")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-C", root, "-o", program, "./cmd/reconciler").CombinedOutput(); err != nil {
		t.Fatalf("build the release: %v\n%s", err, out)
	}
	release := readSurface(t, root, program)
	lists := release.lists(t)
	lists["migrations"] = migrationChecksums(t, root)
	for name, items := range lists {
		items = append(items, readList(t, name)...)
		slices.Sort(items)
		write(t, "testdata/"+name+".txt", strings.TrimSpace(strings.Join(slices.Compact(items), "\n"))+"\n")
	}
	write(t, "api/uses_test.go", release.apiProgram(t))
}

func readList(t *testing.T, name string) []string {
	t.Helper()
	lines := strings.Split(read(t, "testdata/"+name+".txt"), "\n")
	return slices.DeleteFunc(lines, func(line string) bool { return line == "" || line[0] == '#' })
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}
