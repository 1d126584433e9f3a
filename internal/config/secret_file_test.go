package config

import (
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestSecretsAreReadAgainFromTheirFiles(t *testing.T) {
	password, url, key := write(t, "password", "first\n"), write(t, "url", "postgres://u:first@db/shop"), write(t, "key", "first")
	load := func() Config {
		t.Helper()
		l, err := Load(Options{Search: []string{}, Environ: []string{
			"RECONCILER_REDIS_PASSWORD_FILE=" + password, "RECONCILER_POSTGRES_URL_FILE=" + url, "RECONCILER_OBSERVE_USER_HASH_KEY_FILE=" + key,
		}})
		if err != nil {
			t.Fatal(err)
		}
		return l.Config
	}
	put := func(file, text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	running := load()
	want := func(when string, want ...string) {
		t.Helper()
		if diff := cmp.Diff(want, []string{running.Redis.PasswordFile.Current(running.Redis.Password), running.Postgres.CurrentURL()}); diff != "" {
			t.Errorf("%s (-want +got):\n%s", when, diff)
		}
	}

	put(password, "second\n")
	put(url, "postgres://v:second@db/shop")
	put(key, "second")
	want("rotated", "second", "postgres://v:second@db/shop")
	_, taken, restart := running.Reload(load())
	if diff := cmp.Diff([][]string{{"redis.password", "postgres.url"}, {"observe.user_hash_key"}}, [][]string{taken, restart}); diff != "" {
		t.Errorf("a reload takes over, and leaves for a restart (-want +got):\n%s", diff)
	}

	put(url, "postgres://v:second@elsewhere/shop")
	if _, _, restart := running.Reload(load()); len(restart) != 2 || restart[0] != "postgres.url" {
		t.Errorf("another server: a restart is needed for %v", restart)
	}
	put(password, "")
	want("an empty file, and another server", "first", "postgres://u:first@db/shop")
}
