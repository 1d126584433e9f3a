package reconciler_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/mod/semver"

	"github.com/seckill/reconciler"
)

func TestTheChangelogBeginsWithThisVersion(t *testing.T) {
	version := reconciler.Version()
	if semver.Canonical("v"+version) != "v"+version {
		t.Fatalf("VERSION holds %q: want a version such as 1.2.0 or 1.3.0-dev", version)
	}
	number, _, coming := strings.Cut(version, "-")
	date := `\d{4}-\d\d-\d\d`
	if coming {
		date = "Unreleased"
	}
	changelog, err := os.ReadFile("CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	first := regexp.MustCompile(`(?m)^## .*`).Find(changelog)
	if want := `^## \[` + regexp.QuoteMeta(number) + `\] - ` + date + `$`; !regexp.MustCompile(want).Match(first) {
		t.Errorf("CHANGELOG.md begins with %q, which does not match %s", first, want)
	}
}
