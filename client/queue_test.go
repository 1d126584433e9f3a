package client

import (
	"testing"
	"time"

	"github.com/seckill/reconciler/reservation"
)

func TestFullQueueShedsAtOnce(t *testing.T) {
	t.Parallel()
	g := &Gateway{o: Options{Budget: 40 * time.Millisecond, QueueWait: forever}, metrics: newMetrics(), started: time.Now()}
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
