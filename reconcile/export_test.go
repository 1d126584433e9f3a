package reconcile

import "time"

// SetClock replaces the clock by which runs divide their time.
func (r *Reconciler) SetClock(now func() time.Time) { r.clock = now }
