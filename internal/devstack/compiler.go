package devstack

import (
	"context"
	"fmt"
)

// EnsureCompiler installs the C compiler that Go's race detector needs, if it is missing.
func (in *Installer) EnsureCompiler(ctx context.Context) error {
	if onPath("gcc")() && exists("/usr/include/stdlib.h") {
		return nil
	}
	if err := in.alone(ctx, func() error { return in.aptInstall(ctx, []string{"gcc", "libc6-dev"}) }); err != nil {
		return fmt.Errorf("install a C compiler for the race detector: %w (to do it by hand: sudo apt-get install gcc libc6-dev)", err)
	}
	return nil
}
