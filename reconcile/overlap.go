package reconcile

import (
	"iter"

	"github.com/seckill/reconciler/internal/pass"
)

// readAhead reads pages in a goroutine while the caller works on earlier ones. At most depth pages wait in between.
// The goroutine has ended when the caller's loop has.
func readAhead[P any](pages iter.Seq[P], depth int) iter.Seq[P] {
	return func(yield func(P) bool) {
		read, stop := make(chan P, depth), make(chan struct{})
		wait := pass.Concurrently(func() {
			defer close(read)
			for page := range pages {
				select {
				case read <- page:
				case <-stop:
					return
				}
			}
		})
		defer wait()
		defer close(stop)
		for page := range read {
			if !yield(page) {
				return
			}
		}
	}
}

// sideBySide runs work n times at once. It waits for all of them, even if one panics.
func sideBySide(n int, work func()) {
	if n > 1 {
		wait := pass.Concurrently(func() { sideBySide(n-1, work) })
		defer wait()
	}
	work()
}
