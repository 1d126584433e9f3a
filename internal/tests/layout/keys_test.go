package layout

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
)

// The key methods of a Scope know only the default prefix. One call of them would look in the wrong place for
// every shop that has set redis.key_prefix, and no test with default settings would notice.
func TestKeysAreNamedByTheKeyspace(t *testing.T) {
	t.Parallel()
	call := regexp.MustCompile(`\.((Meta|Stock|Postgres|SoldOut|User|Reservation|Index|Transfer|RequestShard|Request|CurrentVersion)Key|EventsChannel)\b`)
	exempt := regexp.MustCompile(`^(\..+|bench|reservation|internal/(demo|devstack|tests))$`)
	root := os.DirFS("../../..")
	err := fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && exempt.MatchString(name):
			return fs.SkipDir
		case path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		source, err := fs.ReadFile(root, name)
		if found := call.Find(source); found != nil {
			t.Errorf("%s uses %s, which ignores redis.key_prefix: ask a reservation.Keyspace, as in s.keys.Stock(scope)", name, found)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
