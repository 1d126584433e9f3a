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

func TestLoadedNodeGetsNoNewConnection(t *testing.T) {
	t.Parallel()
	for latency, want := range map[time.Duration]bool{2 * time.Millisecond: true, 12 * time.Millisecond: false} {
		n := &node{limit: newCallLimit(40 * time.Millisecond)}
		n.limit.calls = 20
		var first, second queue
		first.moveTo(n)
		second.moveTo(n)
		for range 2 {
			(&flight{queue: &first, tries: []*try{{}}}).depart(0)
		}
		n.limit.replied(0, latency, 1, 20)
		if got := second.room() > 0; got != want {
			t.Errorf("at a latency of %s, a third pipeline may leave: %t, want %t", latency, got, want)
		}
	}
}

func TestExpiredConnectionsDoNotCountAsOpen(t *testing.T) {
	t.Parallel()
	for idle, want := range map[time.Duration]bool{time.Second: false, time.Minute: true} {
		n := &node{limit: newCallLimit(40 * time.Millisecond)}
		for range 30 {
			n.addPipeline(0)
		}
		n.pipelines = 0
		n.addPipeline(idle)
		n.addPipeline(idle)
		n.limit.arrive(idle)
		n.limit.replied(idle, 12*time.Millisecond, 1, 20)
		if got := n.tooSlowToConnect(); got != want {
			t.Errorf("%s after a rush, a third pipeline must wait: %t, want %t", idle, got, want)
		}
	}
}

func TestSlowerNetworkIsNotLoad(t *testing.T) {
	t.Parallel()
	for gap, want := range map[time.Duration]bool{100 * time.Millisecond: false, time.Millisecond: true} {
		limit := newCallLimit(40 * time.Millisecond)
		limit.replied(0, time.Millisecond/2, 1, 1)
		for now := time.Duration(0); now < 10*time.Second; now += gap {
			limit.arrive(now)
			limit.replied(now, 7*time.Millisecond, 1, 1)
		}
		if limit.loaded != want {
			t.Errorf("with a request every %s, the node is loaded: %t, want %t", gap, limit.loaded, want)
		}
	}
}
