package stacktest

import (
	"context"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/devstack"
)

// installLimit bounds the first installation of a tool.
const installLimit = 20 * time.Minute

func install[T any](tb testing.TB, ensure func(*devstack.Installer, context.Context) (T, error)) T {
	tb.Helper()
	ctx, cancel := context.WithTimeout(tb.Context(), installLimit)
	defer cancel()
	in, err := devstack.NewInstaller("", tb.Output())
	if err != nil {
		tb.Fatal(err)
	}
	tool, err := ensure(in, ctx)
	if err != nil {
		tb.Fatal(err)
	}
	return tool
}

// Browser is the path of Chromium and the script of axe-core, both installed if
// they are missing.
func Browser(tb testing.TB) (chromium, axe string) {
	tb.Helper()
	return install(tb, (*devstack.Installer).EnsureBrowser), string(install(tb, (*devstack.Installer).EnsureAxe))
}

// Tool returns the path of a program, and installs its Debian package if it is missing.
func Tool(tb testing.TB, path, pkg string) string {
	tb.Helper()
	return install(tb, func(in *devstack.Installer, ctx context.Context) (string, error) {
		return path, in.EnsureProgram(ctx, path, pkg)
	})
}

// Kubernetes returns the programs of an API server and Helm, which are fetched if they are missing.
func Kubernetes(tb testing.TB) devstack.Kubernetes {
	tb.Helper()
	return install(tb, (*devstack.Installer).EnsureKubernetes)
}
