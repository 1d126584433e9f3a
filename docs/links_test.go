package docs

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	repository = os.DirFS("..")

	code        = regexp.MustCompile("(?ms)^```.*?^```$|`[^`\n]*`")
	link        = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading     = regexp.MustCompile(`(?m)^#+ (.*)$`)
	punctuation = regexp.MustCompile(`[^\pL\pN _-]`)
	citation    = regexp.MustCompile(`\bdocs/[\w./-]+\.md(#[\w-]+)?`)
)

func TestLinksLeadSomewhere(t *testing.T) {
	t.Parallel()
	checkLinks(t, repository)
}

func checkLinks(t *testing.T, tree fs.FS) {
	t.Helper()
	for name, text := range filesEndingIn(t, tree, ".md") {
		for _, match := range link.FindAllStringSubmatch(code.ReplaceAllString(text, ""), -1) {
			target := match[1]
			if strings.HasPrefix(target, "#") {
				target = path.Base(name) + target
			}
			if !strings.Contains(target, "://") && !exists(tree, path.Join(path.Dir(name), target)) {
				t.Errorf("%s links to %s, which does not exist", name, match[1])
			}
		}
	}
}

func TestCodeCitesPagesThatExist(t *testing.T) {
	t.Parallel()
	for name, text := range filesEndingIn(t, repository, ".go", ".lua", ".sql", ".java", ".py", ".yaml", ".yml", ".json", ".html", ".sh", "Makefile") {
		for _, target := range citation.FindAllString(text, -1) {
			// A released step is never edited, and comments in these have the paths of their own releases.
			released := name == "migrations/sql/00055_supplies.sql" || name == "migrations/sql/00120_offers.sql"
			if !exists(repository, target) && !released {
				t.Errorf("%s cites %s, which does not exist", name, target)
			}
		}
	}
}

func TestTheIndexLeadsToEveryPage(t *testing.T) {
	t.Parallel()
	pages := filesEndingIn(t, repository, ".md")
	for name := range pages {
		page, inManual := strings.CutPrefix(name, "docs/")
		unlisted := page == "README.md" || strings.HasPrefix(page, "runbooks/")
		if inManual && !unlisted && !strings.Contains(pages["docs/README.md"], "]("+page+")") {
			t.Errorf("docs/README.md has no link to %s", page)
		}
	}
}

// exists reports whether the target's file is in the tree, and has the anchor after "#" if there is one.
func exists(tree fs.FS, target string) bool {
	name, anchor, anchored := strings.Cut(target, "#")
	if !anchored {
		_, err := fs.Stat(tree, name)
		return err == nil
	}
	text, err := fs.ReadFile(tree, name)
	return err == nil && slices.ContainsFunc(heading.FindAllStringSubmatch(string(text), -1), func(match []string) bool {
		return anchor == strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(match[1]), ""), " ", "-")
	})
}

// filesEndingIn reads the files with these endings, except build output.
func filesEndingIn(t *testing.T, tree fs.FS, endings ...string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
			return err
		case entry.IsDir() && (strings.HasPrefix(name, ".") || name == "dist" || entry.Name() == "target"):
			return fs.SkipDir
		case slices.ContainsFunc(endings, func(ending string) bool { return strings.HasSuffix(name, ending) }):
			text, err := fs.ReadFile(tree, name)
			files[name] = string(text)
			return err
		}
		return nil
	})
	if err != nil || len(files) == 0 {
		t.Fatalf("%d files end in %v: %v", len(files), endings, err)
	}
	return files
}
