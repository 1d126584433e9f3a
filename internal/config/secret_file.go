package config

import (
	"os"
	"strings"

	"github.com/seckill/reconciler/internal/connstring"
)

// SecretFile names the file that a secret was read from, or is "" if it was given otherwise. A secret that has such a
// field beside it is read again at each use, so that it can be rotated under a running daemon.
type SecretFile string

// Current returns what the file holds now. While it is unreadable or empty, as in the middle of a rotation, and
// without a file, it returns the value that was loaded.
func (f SecretFile) Current(loaded string) string {
	if f == "" {
		return loaded
	}
	if secret, _ := readSecret(string(f)); secret != "" {
		return secret
	}
	return loaded
}

func readSecret(name string) (string, error) {
	secret, err := os.ReadFile(name)
	return strings.TrimRight(strings.TrimPrefix(string(secret), "\ufeff"), "\r\n"), err
}

// CurrentURL is the connection string with the login that its file holds now. Another server or database needs a
// restart, or the lease and the pool would be in different places.
func (p Postgres) CurrentURL() string {
	if current := p.URLFile.Current(p.URL); current != p.URL && sameDatabase(current, p.URL) {
		return current
	}
	return p.URL
}

func sameDatabase(one, other string) bool {
	a, errA := connstring.Conn(one)
	b, errB := connstring.Conn(other)
	return errA == nil && errB == nil && a.Host == b.Host && a.Port == b.Port && a.Database == b.Database
}
