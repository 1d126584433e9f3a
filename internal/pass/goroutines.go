package pass

import (
	"fmt"
	"iter"
	"runtime/debug"
)

// Start runs work in a goroutine. A panic is raised again by wait,
// where the scheduler recovers from it.
func Start(work func()) (wait func()) {
	panicked := make(chan string, 1)
	go func() {
		defer close(panicked)
		defer func() {
			if v := recover(); v != nil {
				panicked <- fmt.Sprintf("%v\n%s", v, debug.Stack())
			}
		}()
		work()
	}()
	return func() {
		if text, ok := <-panicked; ok {
			panic(text)
		}
	}
}

// ReadAhead reads pages in a goroutine while the caller works on earlier ones. At most depth pages wait in between.
// The goroutine has ended when the caller's loop has.
func ReadAhead[P any](pages iter.Seq[P], depth int) iter.Seq[P] {
	return func(yield func(P) bool) {
		read, stop := make(chan P, depth), make(chan struct{})
		wait := Start(func() {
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

// SideBySide runs work n times at once. It waits for all of them, even if one panics.
func SideBySide(n int, work func()) {
	if n > 1 {
		wait := Start(func() { SideBySide(n-1, work) })
		defer wait()
	}
	work()
}
