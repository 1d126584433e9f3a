// Package beat makes the daemon's frequent timers fire together. Waking an idle process costs about as much
// as a pass that finds nothing to do.
package beat

import "time"

// Until is the time to the next multiple of the period. It is above 0 and at most one period, so a step of
// the wall clock never makes a pause longer.
func Until(period time.Duration) time.Duration {
	now := time.Now()
	return period - now.Sub(now.Truncate(period))
}
