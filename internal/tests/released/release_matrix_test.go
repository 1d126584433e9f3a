//go:build matrix

package released

import (
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

// A release is a version that users have. It is named by its commit, since a clone may have no tags.
type release struct{ version, commit string }

var (
	firstRelease = release{"0.1.0", "6d543bf"}
	releases     = []release{firstRelease, {"0.2.0", "945ee5e"}, {"0.3.0", "efd8f1d"}, {"0.4.0", "a0ee33d9"}, {"0.5.0", "12452091"}, {"0.6.0", "e6f62242"}, {"0.7.0", "bd46d160"}, {"0.8.0", "3a8e4555"}}

	oldestAndNewest = []release{firstRelease, releases[len(releases)-1]}
)

// building lets a second test of the same release find its packages in the build cache.
var building sync.Mutex

// checkOut unpacks a commit and builds its program. It returns the directory, and the program in it.
func checkOut(t *testing.T, commit string) (dir, program string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), "git", "cat-file", "-e", commit+"^{commit}").CombinedOutput(); err != nil {
		t.Fatalf("this test builds commit %s, so it needs a git clone with its history; in a shallow one, run `git fetch --unshallow`: %v\n%s", commit, err, out)
	}
	building.Lock()
	defer building.Unlock()
	dir = t.TempDir()
	const script = `git -C ../../.. archive "$0" | tar -x -C "$1" && go build -C "$1" -trimpath -ldflags -w -o reconciler ./cmd/reconciler`
	if out, err := exec.CommandContext(t.Context(), "sh", "-c", script, commit, dir).CombinedOutput(); err != nil {
		t.Fatalf("build commit %s: %v\n%s", commit, err, out)
	}
	return dir, filepath.Join(dir, "reconciler")
}
