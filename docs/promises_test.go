package docs

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestPromisesNameTestsThatExist(t *testing.T) {
	page, err := os.ReadFile("promises.md")
	if err != nil {
		t.Fatal(err)
	}
	named := regexp.MustCompile("`(Test[^`]+)`").FindAllSubmatch(page, -1)
	if len(named) == 0 {
		t.Fatal("promises.md names no test")
	}
	exists := testsOfTheModule(t)
	for _, match := range named {
		if !exists[string(match[1])] {
			t.Errorf("promises.md names %s, and there is no such test", match[1])
		}
	}
}

// testsOfTheModule are the tests of every tier, and the histories that TestRegressions plays.
func testsOfTheModule(t *testing.T) map[string]bool {
	t.Helper()
	declaration := regexp.MustCompile(`(?m)^func (Test\w+)\(`)
	module, tests := os.DirFS(".."), map[string]bool{}
	err := fs.WalkDir(module, ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && path != "." && strings.HasPrefix(entry.Name(), "."):
			return fs.SkipDir
		case strings.HasSuffix(path, ".history"):
			tests["TestRegressions/"+strings.TrimSuffix(entry.Name(), ".history")] = true
		case strings.HasSuffix(path, "_test.go"):
			source, err := fs.ReadFile(module, path)
			for _, match := range declaration.FindAllSubmatch(source, -1) {
				tests[string(match[1])] = true
			}
			return err
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return tests
}
