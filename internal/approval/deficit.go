package approval

import (
	"context"
	"fmt"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/stockcount"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// unitsToTransfer is how many units the due orders need from other buckets, if transfer.fill_deficit allows that.
func (a *Approver) unitsToTransfer(w *work) int64 {
	due := w.due()
	if a.config.Transfer.FillDeficit != config.FillAuto || len(due) == 0 || due[0].Before.Stock == nil {
		return 0
	}
	var needed int64
	for _, r := range due {
		if s := w.subjects[r.ID]; r.Action == TakeUnit || r.Action == Restore && s.traceless && s.orders.Active {
			needed++
		}
	}
	return max(needed-due[0].Before.Stock.Available, 0)
}

// fillDeficit transfers up to the given number of units to the scope, as a repair does.
func (a *Approver) fillDeficit(ctx context.Context, scope reservation.Scope, units int64) error {
	skus, err := a.postgres.Registry.SKUs(ctx, scope.ActivityID, scope.SKUID)
	if err != nil || len(skus) == 0 {
		return err
	}
	for _, v := range skus[0].Versions {
		if v.Number != scope.Version || v.Successor == 0 {
			continue
		}
		spare, err := a.spareAfterRoll(ctx, scope, v)
		if err != nil || spare <= 0 {
			return err
		}
		units = min(units, spare)
	}
	_, err = a.keeper().Filler().FillDeficit(ctx, scope, units)
	return err
}

// spareAfterRoll is how many units the other buckets of a rolled version may give to the scope. They still show the
// successor's units as available, so only those that the roll left behind count.
func (a *Approver) spareAfterRoll(ctx context.Context, scope reservation.Scope, v reconcile.Version) (int64, error) {
	if v.Kept == nil { // the roll is unfinished
		return 0, nil
	}
	buckets := make([]reservation.Scope, len(v.Buckets))
	for i, b := range v.Buckets {
		buckets[i] = scope.VersionID().Scope(b.ID)
	}
	var taken int64
	for i, stock := range a.redis.Snapshots(ctx, buckets) {
		if stock.Err != nil {
			return 0, fmt.Errorf("read the stock of %s: %w", buckets[i], stock.Err)
		}
		if !stock.Configured() {
			return 0, nil
		}
		taken += stock.Reserved
		if buckets[i] == scope {
			taken += stock.Available
		}
	}
	return stockcount.Facts(v).Spare(taken), nil
}
