package worker

import (
	"cmp"
	"sync/atomic"
)

// Each calls do for 0 to n-1, up to limit at a time. After an error it starts no more calls, waits for those under
// way, and returns the error of the lowest index. Unlike with errgroup, a panic reaches the caller.
func Each(n, limit int, do func(i int) error) error {
	errs := make([]error, n)
	var started atomic.Int64
	SideBySide(min(n, limit), func() {
		for {
			i := int(started.Add(1)) - 1
			if i >= n {
				return
			}
			if errs[i] = do(i); errs[i] != nil {
				started.Store(int64(n))
			}
		}
	})
	return cmp.Or(errs...)
}
