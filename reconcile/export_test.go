package reconcile

import "time"

// SetClock has the runs share out their time by another clock.
func (r *Reconciler) SetClock(now func() time.Time) { r.clock = now }
