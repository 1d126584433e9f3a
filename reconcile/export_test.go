package reconcile

import "time"

// SetClock has the runs share out their time by another clock.
func (r *Reconciler) SetClock(now func() time.Time) { r.clock = now }

// LongIndex is the size from which an index is read while its orders are looked up.
const LongIndex = longIndex
