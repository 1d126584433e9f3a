package rebuild

import (
	"cmp"
	"sync"

	"github.com/seckill/reconciler/internal/worker"
)

// lanes is how many SKUs or pages a rebuild works on at once, so that Redis and PostgreSQL need not wait for each other.
const lanes = 2

// inLanes calls do for each item, n at a time, and returns the first error. After that it starts no further call, but
// lets the running ones end: a page that has changed Redis must still write its audit entries.
func inLanes[T any](n int, items []T, do func(T) error) (first error) {
	var mu sync.Mutex
	next := func(err error) (item T, ok bool) {
		mu.Lock()
		defer mu.Unlock()
		if first = cmp.Or(first, err); first != nil || len(items) == 0 {
			return item, false
		}
		item, items = items[0], items[1:]
		return item, true
	}
	worker.SideBySide(n, func() {
		for item, ok := next(nil); ok; {
			item, ok = next(do(item))
		}
	})
	return first
}
