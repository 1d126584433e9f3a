package sales

import "time"

// WithLongestPause replaces [usualPause].
func (r Roll) WithLongestPause(d time.Duration) Roll {
	r.usualPause = d
	return r
}
