package status

import (
	"testing"
	"time"
)

func TestTheTimeUntilAStartIsNotCutToOneUnit(t *testing.T) {
	t.Parallel()

	for ahead, want := range map[time.Duration]string{
		90 * time.Second:            "90 s",
		119 * time.Minute:           "119 minutes",
		178 * time.Minute:           "2 h 58 min",
		3*time.Hour - time.Second:   "3 hours",
		168*time.Hour - time.Minute: "7 days",
		181 * time.Hour:             "7 days 13 h",
	} {
		if got := timeAhead(ahead).EN; got != want {
			t.Errorf("%s is %q, want %q", ahead, got, want)
		}
	}
}
