package reconcile

import (
	"time"

	"github.com/seckill/reconciler/reconcile/stockcount"
)

// SetClock replaces the clock by which runs divide their time.
func (r *Reconciler) SetClock(now func() time.Time) { r.clock = now }

// Counter counts single scopes from the same sources as a run.
func (r *Reconciler) Counter() *stockcount.Counter { return r.counter() }
