package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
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

func TestARetiredCauseHasATextButNoRow(t *testing.T) {
	pages, err := generate("../../..")
	if err != nil {
		t.Fatal(err)
	}

	if strings.Contains(pages["causes.md"], "`paid_after_roll`") || !strings.Contains(pages["causes.md"], "`earlier_round`") {
		t.Error("the page must list only the causes that this release reports")
	}
	if text := texts.Cause("paid_after_roll").In(texts.English); !strings.Contains(text, "earlier version") {
		t.Errorf("a stored task with that cause is explained as %q", text)
	}
}
