package bench

import (
	"fmt"
	"testing"
)

// clearLead is the ratio from which a lead over River exceeds the differences between runs and hosts.
const clearLead = 1.25

// leadOverRiver words the ratio of the daemon's release rate to River's.
func leadOverRiver(ratio float64) string {
	switch {
	case ratio >= clearLead:
		return "The daemon is faster than River."
	case ratio >= 1:
		return fmt.Sprintf("The lead over River is within the noise, because the ratio is below %v.", clearLead)
	default:
		return "River was faster in this run."
	}
}

func TestOnlyAClearLeadIsClaimed(t *testing.T) {
	const noise = "The lead over River is within the noise, because the ratio is below 1.25."

	for ratio, want := range map[float64]string{0.91: "River was faster in this run.", 1: noise, 1.249: noise, 1.25: "The daemon is faster than River."} {
		if got := leadOverRiver(ratio); got != want {
			t.Errorf("at a ratio of %v: %q", ratio, got)
		}
	}
}
