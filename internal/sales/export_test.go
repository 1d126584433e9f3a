package sales

import "time"

// WithLongestPause replaces [longestPause].
func (r Roll) WithLongestPause(d time.Duration) Roll {
	r.longestPause = d
	return r
}
