package client

import (
	"testing"
	"time"

	"github.com/seckill/reconciler/reservation"
)

func TestFullQueueShedsAtOnce(t *testing.T) {
	t.Parallel()
	g := &Gateway{o: Options{Budget: 40 * time.Millisecond, QueueWait: forever, Messages: &MessageOptions{}}, metrics: newMetrics(), started: time.Now()}
	a := &admission{g: g, nodes: map[nodeKey]*node{}}
	request := &try{answer: &Answer{}, scope: newScopeState(reservation.Scope{})}
	last := &waiter{}
	for i := 0; last.shed == nil && i < 2*maxQueued; i++ {
		last = &waiter{try: request, ctx: t.Context(), done: make(chan struct{})}
		a.enter(last, "") // its flights never return
	}
	if queued := request.scope.queue.len(); queued != maxQueued || last.shed != &queueFull {
		t.Errorf("%d queued: %v", queued, last.shed)
	}
}

func TestADipInARushIsNotTheEndOfABurst(t *testing.T) {
	t.Parallel()
	const window = 40 * time.Millisecond
	for _, c := range []struct {
		earlier, recent int // queued requests from before the last window, and from within it
		arriving        bool
	}{
		{80, 80, true}, {75, 47, true}, {60, 40, true}, // a rush
		{120, 0, false}, {100, 20, false}, {400, 40, false}, // a burst
		{40, 40, false}, // a steady load
	} {
		n := node{queued: c.earlier + c.recent}
		for range c.earlier {
			n.recent.add(window / 2)
		}
		for range c.recent {
			n.recent.add(window * 3 / 2)
		}
		if got := n.arrivingUntil(window) > 2*window; got != c.arriving {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
