package rocketmq

import (
	"context"
	"fmt"
)

// pullableDelayLevels is how many queues of SCHEDULE a broker exposes. Higher levels work, but cannot be pulled.
const pullableDelayLevels = 18

// checkUnlistedLevels fails the sweep if a delay level that cannot be pulled holds undelivered messages.
func (b *brokerPass) checkUnlistedLevels(ctx context.Context) error {
	for queue, levels := b.queues(scheduleTopic), b.settings.delayLevels(); queue < levels; queue++ {
		end, err := b.peer.MaxOffset(ctx, scheduleTopic, queue)
		if err != nil {
			return err
		}
		if delivered := b.progress(queueKey{b.name, scheduleTopic, queue}); delivered != end {
			b.p.failSweep(problem{UnknownDelayLevel, fmt.Sprintf(
				"broker %s: delay level %d cannot be read, and is delivered up to %d of %d", b.name, queue+1, delivered, end)})
		}
	}
	return nil
}
