package client

import (
	"runtime"
	"sync"
	"time"
)

// stallMemory is how long after a stall another one is expected.
const stallMemory = time.Second

// processClock measures time without the stalls of this process: a CPU limit, a GC pause, a long run queue. A reply
// that waits in the socket meanwhile says nothing about Redis.
//
// While calls are in flight the clock has a heartbeat, and it stops whenever a beat is overdue.
type processClock struct {
	interval time.Duration

	mu        sync.Mutex
	users     int
	beating   bool
	elapsed   time.Duration // until lastBeat
	lastBeat  time.Time
	lastStall time.Time
}

func newProcessClock(budget time.Duration) *processClock {
	return &processClock{interval: max(budget/16, time.Millisecond)}
}

// acquire keeps the clock running until release.
func (c *processClock) acquire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.users++
	if !c.beating {
		c.beating = true
		c.lastBeat = time.Now()
		time.AfterFunc(c.interval, c.beat)
	}
}

func (c *processClock) release() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.users--
}

func (c *processClock) beat() {
	runtime.Gosched() // a timer skips the run queue, where the reader of a reply has to wait
	c.mu.Lock()
	defer c.mu.Unlock()
	c.elapsed += c.sinceBeat()
	c.lastBeat = time.Now()
	c.beating = c.users > 0
	if c.beating {
		time.AfterFunc(c.interval, c.beat)
	}
}

func (c *processClock) sinceBeat() time.Duration {
	since := time.Since(c.lastBeat)
	if since > 8*c.interval {
		c.lastStall = c.lastBeat.Add(since)
	}
	return min(since, 2*c.interval)
}

func (c *processClock) now() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.elapsed + c.sinceBeat()
}

// stalling reports whether the process has recently stalled for half a budget or more.
func (c *processClock) stalling() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.lastStall) < stallMemory
}
