package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestAReachableVulnerabilityStopsTheRelease(t *testing.T) {
	t.Parallel()
	// These lines are in the format of govulncheck's report.
	const (
		inGo      = "    Found in: net/http@go1.26.8\n    Fixed in: net/http@go1.26.10\n    Found in: os@go1.26.8\n    Fixed in: os@go1.26.9\n"
		unfixed   = "    Found in: os@go1.26.8\n    Fixed in: N/A\n"
		inLibrary = "    Found in: golang.org/x/net@v0.1.0\n    Fixed in: golang.org/x/net@v0.2.0\n"
	)
	for name, c := range map[string]struct {
		report, allow, says string
		releases            bool
	}{
		"none":                {releases: true},
		"in Go":               {report: inGo, says: "go1.26.10 fixes 2 of them"},
		"in Go, without fix":  {report: unfixed, says: "No Go release fixes them yet"},
		"in Go, allowed":      {report: inGo, allow: "1", says: "warning: the program can reach 2", releases: true},
		"in Go, not allowed":  {report: inGo, allow: "0", says: "ALLOW_VULNERABLE_GO=1"},
		"in a library too":    {report: inGo + inLibrary, allow: "1", says: "a library has"},
		"the scan has failed": {report: "no database\n", allow: "1", says: "nothing is known"},
	} {
		cmd := exec.CommandContext(t.Context(), "./vulnerabilities.sh")
		cmd.Env = append(cmd.Environ(), "BASH_ENV="+fakeScanner(t), "REPORT="+c.report, "ALLOW_VULNERABLE_GO="+c.allow)
		if out, err := cmd.CombinedOutput(); (err == nil) != c.releases || !strings.Contains(string(out), c.says) {
			t.Errorf("%s: %v, want %q and a release: %t\n%s", name, err, c.says, c.releases, out)
		}
	}
}

// fakeScanner returns a shell startup file in which make prints $REPORT, and fails unless that is empty.
func fakeScanner(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "startup")
	if err := os.WriteFile(path, []byte(`make() { printf %s "$REPORT"; [[ -z $REPORT ]]; }`), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
