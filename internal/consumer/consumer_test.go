package consumer

import (
	"errors"
	"strings"
	"testing"
	"time"
)

// Each letter is one check, five seconds after the last: s finds a broken setup, p a pooler's refusal, o an outage, and a dot
// nothing. Before a capital S, a call has committed.
func TestOnlyALastingBrokenSetupEndsTheMembership(t *testing.T) {
	results := map[rune]error{'s': errSetup, 'S': errSetup, 'p': errPoolerRefusal, 'o': errors.New("connection refused")}

	for checks, want := range map[string]bool{
		"sss": false, "ssss": true, "sss.sss": false, "sssSss": false, "sssSsss": true, "soos": true, "pppp": true,
		"sooooooo": false, strings.Repeat("o", 100) + "sss": false,
	} {
		var (
			broken  brokenSetup
			commits int64
			leaves  bool
		)

		for i, letter := range checks {
			if letter == 'S' {
				commits++
			}

			now := time.Unix(int64(5*i), 0)
			leaves = leaves || broken.lasts(results[letter], commits, now)
		}

		if leaves != want {
			t.Errorf("%s: leaves is %v", checks, leaves)
		}
	}
}
