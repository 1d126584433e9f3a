package devstack

import (
	"context"
	"fmt"
	"strings"
)

// Python is Debian's interpreter, which sees the libraries that apt installs.
const Python = "/usr/bin/python3"

// EnsureLanguages installs what the Java and Python examples need, if it is missing.
func (in *Installer) EnsureLanguages(ctx context.Context) error {
	var missing []string
	for pkg, there := range map[string]bool{
		"openjdk-17-jdk-headless": onPath("javac")(),
		"maven":                   onPath("mvn")(),
		"python3-redis":           exists("/usr/lib/python3/dist-packages/redis"),
	} {
		if !there {
			missing = append(missing, pkg)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	if err := in.locked(ctx, func() error { return in.aptInstall(ctx, missing) }); err != nil {
		return fmt.Errorf("install the examples' tools: %w (to do it by hand: sudo apt-get install %s)", err, strings.Join(missing, " "))
	}
	return nil
}
