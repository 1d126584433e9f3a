package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/seckill/reconciler/internal/texts"
)

var placeholder = regexp.MustCompile(`\{[a-z]+\}`)

func TestRunbooksAreUpToDate(t *testing.T) {
	const root = "../../.."
	pages, err := generate(root)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range texts.Alerts() {
		if pages[name+".md"] == "" {
			t.Errorf("catalogue/alerts.yaml explains %s, which is not a rule", name)
		}
	}
	written := os.DirFS(filepath.Join(root, directory))
	for name, want := range pages {
		if got, _ := fs.ReadFile(written, name); string(got) != want {
			t.Errorf("%s is out of date: run `go generate ./internal/texts`", name)
		}
		if left := placeholder.FindString(want); left != "" {
			t.Errorf("%s shows the placeholder %s", name, left)
		}
	}
	err = fs.WalkDir(written, ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && pages[name] == "" {
			t.Errorf("%s is not generated: delete it", name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
