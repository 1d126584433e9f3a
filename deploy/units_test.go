// Package deploy holds the systemd units, the Debian package, the container files and the chart. Its only Go code is tests.
package deploy

import (
	"bufio"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/daemon"
)

// unit reads a unit file: section → lines, in their order.
func unit(t *testing.T, name string) map[string][]string {
	t.Helper()
	f, err := os.Open("systemd/" + name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	sections, section := map[string][]string{}, ""
	for lines := bufio.NewScanner(f); lines.Scan(); {
		line := strings.TrimSpace(lines.Text())
		switch {
		case line == "" || line[0] == '#':
		case line[0] == '[':
			section = line
		default:
			sections[section] = append(sections[section], line)
		}
	}
	return sections
}

// value returns the value of a setting in a unit's [Service] section.
func value(t *testing.T, lines []string, name string) string {
	t.Helper()
	for _, line := range lines {
		if v, ok := strings.CutPrefix(line, name+"="); ok {
			return v
		}
	}
	t.Fatalf("no %s= in %q", name, lines)
	return ""
}

// A run that is started by hand must have no more permissions than the daemon.
func TestUnitsHaveTheSameSandbox(t *testing.T) {
	sandbox := func(name string) []string {
		lines := unit(t, name)["[Service]"]
		at := slices.Index(lines, "User=reconciler")
		if at < 0 {
			t.Fatalf("%s does not run as its user", name)
		}
		return lines[at:]
	}
	if diff := cmp.Diff(sandbox("reconciler.service"), sandbox("reconciler@.service")); diff != "" {
		t.Errorf("-reconciler.service +reconciler@.service\n%s", diff)
	}
}

func TestStopFitsTheUnit(t *testing.T) {
	for _, name := range []string{"reconciler.service", "reconciler@.service"} {
		limit, err := time.ParseDuration(value(t, unit(t, name)["[Service]"], "TimeoutStopSec"))
		if err != nil {
			t.Fatal(err)
		}
		if need := daemon.StopLimit(config.Default()); limit <= need {
			t.Errorf("%s: TimeoutStopSec=%s, and a stop may take %s", name, limit, need)
		}
	}
}

// The specifier %d of credentials.conf is the newest feature that the units use.
func TestManualAndPackageAskForTheSameSystemd(t *testing.T) {
	for file, want := range map[string]string{"../docs/adopt/installation.md": "systemd 251", "nfpm.yaml": "systemd (>= 251)"} {
		if text, err := os.ReadFile(file); err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%s does not ask for %s: %v", file, want, err)
		}
	}
}

func TestExampleNamesSettings(t *testing.T) {
	text, err := os.ReadFile("systemd/credentials.conf")
	if err != nil {
		t.Fatal(err)
	}
	secret := t.TempDir() + "/secret"
	if err := os.WriteFile(secret, []byte("postgres://u:p@127.0.0.1/d"), 0o600); err != nil {
		t.Fatal(err)
	}
	environ := []string{"RECONCILER_ROCKETMQ_ACCESS_KEY=key"}
	for line := range strings.Lines(strings.ReplaceAll(string(text), "\n#", "\n")) {
		if name, ok := strings.CutPrefix(line, "Environment="); ok {
			name, _, _ = strings.Cut(name, "=")
			environ = append(environ, name+"="+secret)
		}
	}
	if len(environ) != 4 {
		t.Errorf("%d secrets in the example, not 3", len(environ)-1)
	}
	if _, err := config.Load(config.Options{File: "../config.yaml", Environ: environ}); err != nil {
		t.Error(err)
	}
}

// The program must accept the settings of the compose file, with and without a console token.
func TestComposeSettings(t *testing.T) {
	text, err := os.ReadFile("compose.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Services map[string]struct {
			Environment map[string]string
			Ports       []string
			NetworkMode string `yaml:"network_mode"`
			Command     []string
		}
	}
	if err := yaml.Unmarshal(text, &file); err != nil {
		t.Fatal(err)
	}
	service := file.Services["reconciler"]
	for _, token := range []string{"", strings.Repeat("ab", 32)} {
		values := map[string]string{"RECONCILER_ADMIN_CHANGE_TOKEN_SHA256": token}
		var environ []string
		for name, value := range service.Environment {
			environ = append(environ, name+"="+interpolate(value, values))
		}
		loaded, err := config.Load(config.Options{File: "../config.yaml", Environ: environ})
		if err != nil {
			t.Errorf("token %q: %v", token, err)
		}
		if c := loaded.Config.Admin; c.ChangeTokenSHA256 != token || c.AllowRemote || !slices.Equal(service.Ports, []string{"127.0.0.1:8642:8643"}) {
			t.Errorf("token %q: %+v behind %v", token, c, service.Ports)
		}
		// The published port is forwarded to the daemon's listen address.
		if c := file.Services["console"]; c.NetworkMode != "service:reconciler" || !slices.Equal(c.Command, []string{"TCP-LISTEN:8643,fork,reuseaddr", "TCP:" + loaded.Config.Admin.Listen}) {
			t.Errorf("the console's way: %+v", c)
		}
	}
}

// interpolate puts values into ${NAME:-default} as Compose does.
func interpolate(text string, values map[string]string) string {
	return regexp.MustCompile(`\$\{(\w+):-([^}]*)\}`).ReplaceAllStringFunc(text, func(found string) string {
		name, fallback, _ := strings.Cut(strings.Trim(found, "${}"), ":-")
		if value := values[name]; value != "" {
			return value
		}
		return fallback
	})
}
