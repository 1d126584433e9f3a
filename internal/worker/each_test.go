package worker

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestEachIsBoundedAndStopsAtAnError(t *testing.T) {
	for _, c := range []struct {
		n, failFrom int
		want        string
	}{{0, 0, "0 0s <nil>"}, {10, 10, "10 3s <nil>"}, {10, 4, "8 2s call 4"}} {
		synctest.Test(t, func(t *testing.T) {
			var calls atomic.Int64
			began := time.Now()
			err := Each(c.n, 4, func(i int) error {
				calls.Add(1)
				time.Sleep(time.Second)
				if i >= c.failFrom {
					return fmt.Errorf("call %d", i)
				}
				return nil
			})
			if got := fmt.Sprint(calls.Load(), time.Since(began), err); got != c.want {
				t.Errorf("calls, time and error: %s, want %s", got, c.want)
			}
		})
	}
}
