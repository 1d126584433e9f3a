package sales

import (
	"context"
	"fmt"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/reservation"
)

// AwaitDurability waits until new scopes have reached the replicas or disks that the settings ask for.
// It returns a warning for each server where they have not.
func (m *Manager) AwaitDurability(ctx context.Context, c config.Redis, scopes []reservation.Scope) (warnings []string) {
	if c.WaitReplicas == 0 && !c.WaitAOF {
		return nil
	}
	warn := func(format string, args ...any) { warnings = append(warnings, fmt.Sprintf(format, args...)) }
	for _, d := range m.Redis.AwaitDurability(ctx, scopes, c.WaitReplicas, c.WaitAOF, c.WaitTimeout) {
		switch {
		case d.Err != nil:
			warn("redis.wait_replicas: %v", d.Err)
		case d.Replicas < int64(c.WaitReplicas):
			warn("redis.wait_replicas: %d of %d replicas of %s confirmed the new scopes within %s: a failover now may lose them",
				d.Replicas, c.WaitReplicas, d.Node, c.WaitTimeout)
		case c.WaitAOF && !d.Local:
			warn("redis.wait_aof: %s did not confirm within %s that the new scopes are on its disk", d.Node, c.WaitTimeout)
		}
	}
	return warnings
}
