package worker

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestReadAheadIsBoundedAndEndsWithItsLoop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const depth = 3
		read, ended := 0, false
		endless := func(yield func(int) bool) {
			for yield(read) {
				read++
			}
			ended = true
		}
		var got []int
		for page := range ReadAhead(endless, depth) {
			synctest.Wait()
			if got = append(got, page); len(got) == 2 {
				break
			}
		}
		if !slices.Equal(got, []int{0, 1}) || read != len(got)+depth || !ended {
			t.Errorf("got %v of %d pages, ended: %v", got, read, ended)
		}
	})
}

func panics(work func()) (did bool) {
	defer func() { did = recover() != nil }()
	work()
	return false
}

// Otherwise the pages read so far would pass for all of them.
func TestReadAheadHandsOnAPanic(t *testing.T) {
	t.Parallel()
	broken := func(func(int) bool) { panic("broken") }
	if !panics(func() { _ = slices.Collect(ReadAhead(broken, 1)) }) {
		t.Error("the panic was lost")
	}
}

func TestSideBySideWaitsForAllAfterAPanic(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const lanes = 4
		for broken := range int32(lanes) {
			var begun, ended atomic.Int32
			work := func() {
				if begun.Add(1) == broken+1 {
					panic("broken")
				}
				time.Sleep(time.Second)
				ended.Add(1)
			}
			if did := panics(func() { SideBySide(lanes, work) }); !did || ended.Load() != lanes-1 {
				t.Errorf("lane %d: panicked: %v, %d others ended", broken, did, ended.Load())
			}
		}
	})
}
