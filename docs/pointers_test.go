package docs

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// isPointer matches a page that only leads to another, and stays because its path, or its one heading, was released.
var isPointer = regexp.MustCompile(`\A# .*\n\n(## .*\n\n)?See \[.*\]\(.*\)\.\n\z`).MatchString

// Messages outlive their release in tasks, logs and generated files.
func TestWhatReleasedMessagesCiteStillExists(t *testing.T) {
	t.Parallel()

	cited, err := os.ReadFile("testdata/released_citations.txt")
	if err != nil {
		t.Fatal(err)
	}

	for target := range strings.FieldsSeq(string(cited)) {
		if !exists(repository, target) {
			t.Errorf("a released message cites %s: keep that page or heading, with a link to the new place", target)
		}
	}
}

func TestNothingLeadsToAPointerPage(t *testing.T) {
	t.Parallel()

	released := []string{"migrations/sql/00055_supplies.sql", "migrations/sql/00120_offers.sql"} // never edited
	files := filesEndingIn(t, repository, ".md", ".go", ".lua", ".sql", ".java", ".py", ".js", ".yaml", ".yml", ".json",
		".html", ".tmpl", ".tpl", ".sh", ".conf", ".acl", ".service", "Makefile")

	for name, text := range files {
		targets := citation.FindAllString(text, -1)
		for _, match := range link.FindAllStringSubmatch(text, -1) {
			targets = append(targets, path.Join(path.Dir(name), match[1]))
		}

		for _, target := range targets {
			page, _, _ := strings.Cut(target, "#")
			if isPointer(files[page]) && !slices.Contains(released, name) {
				t.Errorf("%s leads to %s, which only points to another page: name that one", name, page)
			}
		}
	}
}
