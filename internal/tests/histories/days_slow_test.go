//go:build slow

package histories

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Each file in testdata is a day whose events all happen.
func TestSlowDays(t *testing.T) {
	files, err := filepath.Glob("testdata/*.day")
	if err != nil || len(files) == 0 {
		t.Fatalf("no days in testdata: %v", err)
	}
	redisAddr := ownRedis(t)
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".day"), func(t *testing.T) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			d := liveThrough(t, redisAddr, parse(string(text)))
			if t.Log("\n" + d.report()); len(d.breaks)+len(d.skipped) > 0 {
				t.Errorf("%d rules are broken; skipped: %v", len(d.breaks), d.skipped)
			}
		})
	}
}
