package daemon

import (
	"context"
	"errors"
	"time"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/internal/schedule"
)

// salesJob keeps the registry in step with the shop's own tool. It writes nothing else, so it also runs in mode observe.
func (d *Daemon) salesJob() schedule.Job {
	return schedule.Job{Name: JobSales, Schedule: "@every 15s", Limit: 2 * time.Minute, Run: d.keepUpWithSales}
}

func (d *Daemon) keepUpWithSales(ctx context.Context) (schedule.Result, error) {
	if d.dryRun {
		return schedule.Result{}, nil
	}
	followed, followErr := d.discovery.FollowOwners(ctx, "", "", actor)
	imported, err := d.discovery.Pass(ctx)
	for _, v := range imported {
		d.log.Info("imported a sale that the shop's own tool has made", "activity", v.ActivityID, "sku", v.SKUID, "version", v.Version)
	}
	return schedule.Result{"followed": followed, "imported": len(imported)}, errors.Join(followErr, err)
}

// salesOnce is listed only if it has changed something. Its failure leaves the verdict to the comparison, which meets the same.
func (d *Daemon) salesOnce(ctx context.Context) []JobVerdict {
	counts, err := d.keepUpWithSales(ctx)
	if err != nil {
		d.log.Warn("cannot look for new or changed sales", "error", err)
	}
	if counts["followed"]+counts["imported"] == 0 {
		return nil
	}
	return []JobVerdict{{Job: JobSales, Counts: counts, Rows: map[string]int{}, Decisions: []pass.Counted{}}}
}
