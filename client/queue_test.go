package client

import (
	"errors"
	"testing"
	"time"

	"github.com/seckill/reconciler/reservation"
)

func TestFullQueueShedsAtOnce(t *testing.T) {
	t.Parallel()
	g := &Gateway{o: Options{Budget: 40 * time.Millisecond}, metrics: newMetrics(), started: time.Now()}
	a := &admission{g: g, nodes: map[nodeKey]*node{}}
	request := &try{answer: &Answer{}, scope: newScopeState(reservation.Scope{})}
	for i := 0; request.answer.Err == nil && i < 2*maxQueued; i++ {
		a.enter(t.Context(), request, "") // its flights never return
	}
	if queued := request.scope.queue.len(); queued != maxQueued || !errors.Is(request.answer.Err, errQueueFull) {
		t.Errorf("%d queued: %v", queued, request.answer.Err)
	}
}
