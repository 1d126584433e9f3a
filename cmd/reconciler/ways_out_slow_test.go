//go:build slow

package main

import (
	"sync"
	"testing"
)

// TestSlowEveryTaskHasAWayOut does what the advice of each task says, word for word. The status summary must then be good, and
// three reconciliations in a row must end with status 0.
func TestSlowEveryTaskHasAWayOut(t *testing.T) {
	t.Parallel()
	// They mostly wait for the daemon's jobs, so more run at once than there are cores.
	const atOnce = 5
	slots := make(chan struct{}, atOnce)
	var playing sync.WaitGroup
	for _, w := range waysOut {
		slots <- struct{}{}
		playing.Go(func() {
			defer func() { <-slots }()
			t.Run(w.String(), w.play)
		})
	}
	playing.Wait()
}
