package stacktest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/seckill/reconciler/internal/devstack"
)

// Program is the path of the reconciler's binary, built from this checkout. Its directory has no
// config.yaml. All tests share the file, so it is linked only when the code has changed.
func Program(tb testing.TB) string {
	tb.Helper()
	NeedsServices(tb)
	path, err := buildProgram()
	if err != nil {
		tb.Fatal(err)
	}
	return path
}

var buildProgram = sync.OnceValues(func() (string, error) {
	root, err := devstack.ModuleRoot()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(root, ".run", "program")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	path := filepath.Join(dir, "reconciler")
	// Other packages' tests may ask for it at the same moment.
	build := exec.CommandContext(context.Background(), "flock", dir, "go", "build", "-ldflags", "-w", "-o", path, "./cmd/reconciler")
	build.Dir = root
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the reconciler: %w\n%s", err, out)
	}
	return path, nil
})
