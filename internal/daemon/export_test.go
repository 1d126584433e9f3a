package daemon

import (
	"context"
	"time"

	"github.com/seckill/reconciler/fencer"
)

// SetHelplessLimit changes how long the instance keeps the lease while it cannot work.
func (d *Daemon) SetHelplessLimit(limit time.Duration) { d.helplessLimit = limit }

// ReviewSilence applies the release limit to the given result of an early check.
func (d *Daemon) ReviewSilence(ctx context.Context, seen fencer.Seen) error {
	return d.consumerWatch.Review(ctx, seen)
}
