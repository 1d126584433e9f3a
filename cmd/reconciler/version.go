package main

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/seckill/reconciler"
	"github.com/seckill/reconciler/migrations"
)

// version is a name that a packager gives the build, by -ldflags -X. It only changes what is shown.
var version string

// build is what a binary knows of itself.
type build struct {
	Version  string `json:"version"`
	Commit   string `json:"commit,omitempty"`
	Modified bool   `json:"modified,omitempty"` // built with changes that were not committed
	Go       string `json:"go"`
	Schema   int64  `json:"schema_version"` // of PostgreSQL schema seckill
}

func newVersion(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "version",
		Short:   "Print the version of this binary",
		Example: "  reconciler version\n  reconciler version --output json",
		Args:    args(),
	}
	out := outputFlag(a, cmd)
	cmd.RunE = func(*cobra.Command, []string) error {
		b := readBuild()
		return out.print(b, func() error { return out.line("%s", b) })
	}
	return cmd
}

// String is the build in one line.
func (b build) String() string {
	return fmt.Sprintf("reconciler %s (%s, schema %d)", b.Version, b.Go, b.Schema)
}

// readBuild combines the version with the toolchain's build information.
func readBuild() build {
	b := build{Version: cmp.Or(version, reconciler.Version()), Go: runtime.Version(), Schema: migrations.Latest()}
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			switch s.Key {
			case "vcs.revision":
				b.Commit = s.Value
			case "vcs.modified":
				b.Modified = s.Value == "true"
			}
		}
	}
	return b
}
