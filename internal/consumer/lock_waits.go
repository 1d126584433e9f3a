package consumer

import (
	"errors"
	"time"
)

const (
	// usualLockWait outlasts the wait of a SKU's calls for each other.
	usualLockWait = 250 * time.Millisecond
	// shortLockWait applies for hurryTime after a SKU has stalled. Four connections then try 200 locked rows in 2.5 seconds.
	shortLockWait = 50 * time.Millisecond
	hurryTime     = 5 * time.Second

	// slowFactor tells a slow function from one that has caught a lock timeout. One row can cause two waits.
	slowFactor = 3
	// maxDoubtfulOverrun is how much of any other overrun counts as the function's own time.
	maxDoubtfulOverrun = slowFactor * shortLockWait
	// A slow call raises the lock wait for slowMemory times its duration, so finding out again costs a twentieth.
	slowMemory    = 20
	minSlowMemory = 30 * time.Second

	// ownErrorMemory is how long a slow error counts as the function's own. Afterwards it may be a reworded timeout again.
	ownErrorMemory = 3 * time.Minute
)

// overrunError undoes a call that has outlasted its lock wait, because the shop's function may have caught the timeout.
type overrunError struct {
	took   time.Duration
	raised error // by the function, which may have reworded the timeout; nil if it has returned
}

func (overrunError) Error() string { return "the call has outlasted its lock timeout" }

// overrunOf returns how long an overrun call took, and 0 for any other result.
func overrunOf(err error) time.Duration {
	overrun, _ := errors.AsType[overrunError](err)

	return overrun.took
}

// lockWaits chooses the lock wait of a call that is not patient. It must be short to free the connection for other SKUs,
// and yet longer than the function takes, or every call would be made twice.
type lockWaits struct {
	stalledAt time.Time
	slow      time.Duration
	slowUntil time.Time
}

func (w *lockWaits) next() time.Duration {
	wait := usualLockWait
	if time.Since(w.stalledAt) < hurryTime {
		wait = shortLockWait
	}

	if time.Now().Before(w.slowUntil) {
		wait = max(wait, w.slow)
	}

	return wait
}

// allowFor makes room for a function that takes this long: after a call of 1.5 seconds, the wait is 3 for the next 30.
func (w *lockWaits) allowFor(took time.Duration) {
	if wait := min(2*took, statementTimeout); wait > w.next() {
		w.slow = wait
		w.slowUntil = time.Now().Add(max(slowMemory*took, minSlowMemory))
	}
}
