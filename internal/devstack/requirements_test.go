package devstack

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAMachineThatCannotRunAStackIsToldWhatItNeeds(t *testing.T) {
	path := t.TempDir()
	t.Setenv("PATH", path)
	ensureRedis := func() error {
		in, err := NewInstaller(t.TempDir(), io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		return in.Ensure(t.Context(), parts{Redis: true})
	}
	withoutApt := ensureRedis()
	for _, name := range []string{"redis-server", "redis-cli"} {
		if err := os.WriteFile(filepath.Join(path, name), []byte("#!/bin/sh\necho Redis server v=6.0.16 sha=0\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for want, err := range map[string]error{
		"needs Linux, and this is darwin":                  mustBeLinux("darwin"),
		"lacks redis-server, redis-tools":                  withoutApt,
		"Redis 6.0.16 in " + path:                          ensureRedis(),
		"PostgreSQL 14.12 in /bin is too old: 15 or later": postgresRequirement.check(program{"/bin", "14.12"}),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	if err := postgresRequirement.check(program{"/bin", "15.0"}); err != nil {
		t.Error(err)
	}
}
