package rebuild

import (
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestAFailedLaneLetsTheOtherFinishItsItem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		failure := errors.New("failed")
		var mu sync.Mutex
		var ended []time.Duration
		err := inLanes(2, []time.Duration{1, 5, 2, 3, 4}, func(d time.Duration) error {
			time.Sleep(d)
			mu.Lock()
			defer mu.Unlock()
			if ended = append(ended, d); d == 2 {
				return failure
			}
			return nil
		})
		if want := []time.Duration{1, 2, 5}; !errors.Is(err, failure) || !slices.Equal(ended, want) {
			t.Errorf("%v have ended with %v, want %v with the failure", ended, err, want)
		}
	})
}
