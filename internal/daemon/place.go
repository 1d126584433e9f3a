package daemon

import (
	"context"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/reconcile"
)

// placeOrders has claims keep the versions that a pass could learn only from Redis. What
// fails is tried again after the next pass, and changes nothing of this one's verdict.
func (d *Daemon) placeOrders(ctx context.Context, report *reconcile.Report) {
	if d.cfg.Reconcile.Repair != config.RepairAuto || d.mode.Observes(ctx) {
		return
	}
	c := &d.comparison
	if err := c.runner.Reconciler.PlaceOrdersOf(ctx, c.postgres, report); err != nil && ctx.Err() == nil {
		d.log.Warn("the versions of some orders are known to Redis alone: the next pass tries again to note them", "error", err)
	}
}
