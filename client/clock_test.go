package client

import (
	"testing"
	"testing/synctest"
	"time"
)

// A stall is a heartbeat that comes late. The time that it took must not count against a call's budget.
func TestStallsDoNotCountAsWaitingForRedis(t *testing.T) {
	t.Parallel()
	const budget = 80 * time.Millisecond
	for _, stall := range []time.Duration{budget, 10 * budget, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			c := newProcessClock(budget)
			c.acquire()
			defer c.release()
			time.Sleep(budget)
			synctest.Wait()
			if c.now() != budget || c.stalling() {
				t.Errorf("%s without a stall count as %s; stalling: %t", budget, c.now(), c.stalling())
			}

			c.mu.Lock()
			c.lastBeat = c.lastBeat.Add(-stall)
			c.mu.Unlock()
			time.Sleep(budget)
			if counted := c.now() - 2*budget; counted < 0 || counted > budget/4 || !c.stalling() {
				t.Errorf("a stall of %s counts as %s; stalling: %t", stall, counted, c.stalling())
			}
		})
	}
}
