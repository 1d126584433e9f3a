package devstack

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// axeVersion pins axe-core, the accessibility checker.
const axeVersion = "4.14.1"

// cjkFont is what Chinese pages are drawn with.
const cjkFont = "/usr/share/fonts/opentype/noto/NotoSansCJK-Regular.ttc"

// EnsureBrowser finds Chromium, and installs it and a Chinese font if they are
// missing.
func (in *Installer) EnsureBrowser(ctx context.Context) (path string, err error) {
	err = in.locked(ctx, func() error {
		var missing []string
		if !onPath("chromium")() {
			missing = append(missing, "chromium")
		}
		if !exists(cjkFont) {
			missing = append(missing, "fonts-noto-cjk")
		}
		if len(missing) > 0 {
			if err := in.aptInstall(ctx, missing); err != nil {
				return fmt.Errorf("install a browser: %w (to do it by hand: sudo apt-get install chromium fonts-noto-cjk)", err)
			}
		}
		path, err = exec.LookPath("chromium")
		return err
	})
	return path, err
}

// EnsureAxe fetches axe-core with npm and returns its script.
func (in *Installer) EnsureAxe(ctx context.Context) (script []byte, err error) {
	dir := filepath.Join(in.cache, "axe-core-"+axeVersion)
	file := filepath.Join(dir, "node_modules", "axe-core", "axe.min.js")
	err = in.locked(ctx, func() error {
		if script, err = os.ReadFile(file); !errors.Is(err, os.ErrNotExist) {
			return err
		}
		if !onPath("npm")() {
			if err := in.aptInstall(ctx, []string{"npm"}); err != nil {
				return err
			}
		}
		in.sayf("fetching axe-core %s", axeVersion)
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		if err := in.run(ctx, dir, "", "npm", "install", "--prefix", dir, "--ignore-scripts", "--no-audit", "--no-fund", "axe-core@"+axeVersion); err != nil {
			return err
		}
		script, err = os.ReadFile(file)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("fetch axe-core: %w", err)
	}
	return script, nil
}

// alertmanager is Debian's name for the package, its program and its service.
const alertmanager = "prometheus-alertmanager"

// EnsureAlertmanager finds Debian's Alertmanager, and installs it if it is missing. Unpacking it is not enough: it reads its
// templates from a fixed place.
func (in *Installer) EnsureAlertmanager(ctx context.Context) (path string, err error) {
	err = in.locked(ctx, func() error {
		if onPath(alertmanager)() {
			return nil
		}
		if err := in.aptInstall(ctx, []string{alertmanager}); err != nil {
			return fmt.Errorf("install Alertmanager: %w (to do it by hand: sudo apt-get install %s)", err, alertmanager)
		}
		return in.keepFromBoot(ctx, []string{alertmanager})
	})
	if err != nil {
		return "", err
	}
	return exec.LookPath(alertmanager)
}

// EnsureCompiler installs the C compiler that Go's race detector needs, if it is missing.
func (in *Installer) EnsureCompiler(ctx context.Context) error {
	if onPath("gcc")() && exists("/usr/include/stdlib.h") {
		return nil
	}
	if err := in.locked(ctx, func() error { return in.aptInstall(ctx, []string{"gcc", "libc6-dev"}) }); err != nil {
		return fmt.Errorf("install a C compiler for the race detector: %w (to do it by hand: sudo apt-get install gcc libc6-dev)", err)
	}
	return nil
}
