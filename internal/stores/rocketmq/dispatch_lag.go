package rocketmq

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/seckill/reconciler/internal/stores/rocketmq/remoting"
)

// awaitDispatch waits until the queues hold everything stored before the offsets were read. A broker stores a
// message first and queues it a moment later. Without the wait, a message that has just moved from SCHEDULE to
// %RETRY% would be seen in neither.
//
// With the default timer wheel, a broker walks a million slots for each runtime info. So it is asked once, unless
// it says that it lags, or has a store of which one reply cannot tell.
func (b *brokerPass) awaitDispatch(ctx context.Context) error {
	if err := b.readInfo(ctx); err != nil {
		return err
	}
	if b.info.DispatchBehind == 0 && !b.settings.transientStore() && !b.settings.syncFlush() {
		return nil
	}
	missing, err := awaitQueues(ctx, b.info, b.peer.BrokerRuntimeInfo, b.settings.syncFlush())
	if missing > 0 {
		b.p.failSweep(problem{UnknownDispatchBehind, fmt.Sprintf("broker %s: its queues lag %d bytes behind what it has acknowledged", b.name, missing)})
	}
	return err
}

// awaitQueues reads the runtime info until the queues hold all that was acknowledged
// before the earlier reply. After dispatchLimit it returns how many bytes are missing.
//
// The numbers of one reply are not of one moment. So each sum takes its terms from
// two replies, in the order in which it can only err towards waiting.
func awaitQueues(ctx context.Context, earlier remoting.RuntimeInfo, read func(context.Context) (remoting.RuntimeInfo, error), syncFlush bool) (missing int64, err error) {
	acknowledged := int64(math.MaxInt64)
	for began, replies := time.Now(), 1; ; replies++ {
		later, err := read(ctx)
		if err != nil {
			return 0, err
		}
		// Every pair of replies gives an upper bound. The first may be one that an
		// idle broker never reaches, because Uncommitted is rounded up.
		acknowledged = min(acknowledged, earlier.Uncommitted+later.LogEnd)
		queued := earlier.LogEnd - later.DispatchBehind
		if syncFlush {
			queued -= earlier.Unflushed // 5.x then counts its lag from what is on disk
		}
		if queued >= acknowledged {
			return 0, nil
		}
		if time.Since(began) > dispatchLimit && replies >= dispatchReplies {
			return acknowledged - queued, nil
		}
		earlier = later
		select {
		case <-ctx.Done():
			return 0, context.Cause(ctx)
		case <-time.After(dispatchPause):
		}
	}
}
