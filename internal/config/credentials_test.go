package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The test of the sandbox in deploy keeps the other unit equal to this one.
func TestTheServiceGetsEverySecretExceptTheOwnersLogin(t *testing.T) {
	unit, err := os.ReadFile("../../deploy/systemd/reconciler.service")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range fields {
		lines := fmt.Sprintf("LoadCredential=%[1]s%[2]s:/etc/reconciler/credentials/%[2]s\nSetCredential=%[1]s%[2]s:\\n\n", unitCredentialPrefix, f.credential())
		if want := f.secret != "" && f.service() == "" && f.path != "postgres.migrate_url"; strings.Contains(string(unit), lines) != want {
			t.Errorf("these lines should be in the units: %t\n%s", want, lines)
		}
	}
}

func TestCredentialsFromSystemd(t *testing.T) {
	copies := t.TempDir()
	for name, text := range map[string]string{
		"reconciler.notify_slack_url": "https://chat.invalid/hook\n", "reconciler.postgres_url": "\n",
		"reconciler.redis_password": "from the folder", "redis_password": "from a drop-in",
	} {
		if err := os.WriteFile(filepath.Join(copies, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	l, err := Load(Options{
		File:    write(t, "config.yaml", "mode: act\n"),
		Environ: []string{"CREDENTIALS_DIRECTORY=" + copies, "RECONCILER_REDIS_PASSWORD_FILE=" + copies + "/redis_password"},
	})
	if err != nil {
		t.Fatal(err)
	}
	if c := l.Config; c.Notify.Slack.URL != "https://chat.invalid/hook" || c.Postgres.URL != Default().Postgres.URL || c.Redis.Password != "from a drop-in" {
		t.Errorf("slack %q, postgres %q, redis %q", c.Notify.Slack.URL, c.Postgres.URL, c.Redis.Password)
	}
}
