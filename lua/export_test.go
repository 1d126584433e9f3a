package lua

import "time"

// SetGrace changes how long Run waits beyond its context for replies that have
// arrived already.
func (r *Runner) SetGrace(d time.Duration) { r.grace = d }

// WithPipeline sets how many calls go into one pipeline at most (256).
func WithPipeline(calls int) Option { return func(r *Runner) { r.pipeline = max(calls, 1) } }
