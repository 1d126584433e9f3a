package client

import (
	"context"
	"time"
)

// waiter is a queued request.
type waiter struct {
	*try
	ctx     context.Context //nolint:containedctx // of the call that waits
	number  uint64          // in its bucket's order of arrival
	arrived time.Duration
	shed    *shedding     // why it was not sent, or nil
	done    chan struct{} // closed when it is answered or shed

	list       *waitList // nil while it is not queued
	prev, next *waiter
}

// waitList is a FIFO list. Unlike container/list it allocates nothing: a goroutine that has to assist the garbage
// collector while it holds the admission's mutex stalls the whole crowd.
type waitList struct {
	front, back *waiter
	len         int
}

func (l *waitList) push(w *waiter) {
	w.prev = l.back
	if l.back == nil {
		l.front = w
	} else {
		l.back.next = w
	}
	l.back = w
	l.len++
}

func (l *waitList) remove(w *waiter) {
	if w.prev == nil {
		l.front = w.next
	} else {
		w.prev.next = w.next
	}
	if w.next == nil {
		l.back = w.prev
	} else {
		w.next.prev = w.prev
	}
	w.prev, w.next = nil, nil
	l.len--
}

// older returns the request that arrived first. Either may be nil.
func older(a, b *waiter) *waiter {
	if a == nil || b != nil && b.number < a.number {
		return b
	}
	return a
}
