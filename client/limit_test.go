package client

import (
	"testing"
	"time"
)

// busyLimit is a limit that a crowd always uses in full.
type busyLimit struct {
	callLimit
	now time.Duration
}

func (l *busyLimit) run(pipelines int, took timing) {
	for range pipelines {
		l.now += took.wall
		l.replied(l.now, took, int(l.calls), int(l.calls), true)
	}
}

func TestStallsNeitherPinNorInflateTheLimit(t *testing.T) {
	t.Parallel()
	for _, wall := range []time.Duration{15 * time.Millisecond, 60 * time.Millisecond, time.Second} {
		l := busyLimit{callLimit: newCallLimit(40 * time.Millisecond)}
		l.run(200, timing{4 * time.Millisecond, wall})
		if l.calls < maxStalledCalls/2 || l.calls > 2*maxStalledCalls {
			t.Errorf("stalls of %s: the limit is %.0f, want about %d", wall, l.calls, maxStalledCalls)
		}
	}
}

// A stalled call seems quicker than the network allows. Compared with it, every later reply would be slow.
func TestStallDoesNotShortenTheRoundTrip(t *testing.T) {
	t.Parallel()
	for _, roundTrip := range []time.Duration{9 * time.Millisecond, 15 * time.Millisecond, 25 * time.Millisecond} {
		for _, earlier := range []int{0, 3, 50} {
			l := busyLimit{callLimit: newCallLimit(40 * time.Millisecond)}
			l.run(earlier, timing{roundTrip, roundTrip})
			l.run(1, timing{3 * time.Millisecond, 80 * time.Millisecond})
			l.run(50, timing{roundTrip, roundTrip})
			if l.calls < maxCalls {
				t.Errorf("at %s, with a stall after %d replies: the limit is %.0f", roundTrip, earlier, l.calls)
			}
		}
	}
}
