package client

import (
	"context"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// clockRead asks for the time on a bucket's node.
type clockRead struct {
	scope reservation.Scope
	now   time.Time
	err   error
}

// timeAt reads the clock of the bucket's node. All callers share one connection to it.
func (g *Gateway) timeAt(ctx context.Context, scope reservation.Scope) (time.Time, error) {
	read := &clockRead{scope: scope}
	if err := g.clockReads.do(ctx, g.nodeOf(ctx, scope), read, 1, g.o.Timeout); err != nil {
		return time.Time{}, err
	}

	return read.now, read.err
}

func (g *Gateway) readNodeClock(ctx context.Context, reads ...*clockRead) {
	ctx, cancel := context.WithTimeout(ctx, g.o.Timeout)
	defer cancel()

	var now time.Time

	node, err := g.masterOf(ctx, reads[0].scope)
	if err == nil {
		now, err = node.Time(ctx).Result()
	}

	for _, read := range reads {
		read.now = now
		read.err = err
	}
}
