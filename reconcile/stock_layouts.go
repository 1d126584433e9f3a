package reconcile

import (
	"context"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// clearContradictedLayouts clears the recorded stock layouts that the counts contradict: see [ledger.Chain.ContradictedLayout].
func (r *run) clearContradictedLayouts(ctx context.Context, skus []*skuReading) {
	clearer, ok := r.source.Orders.(stockcount.LayoutClearer)
	if !ok || r.options.RunID == "" { // a run that is not stored gets no id, and must write nothing
		return
	}
	contradicted := map[reservation.VersionID]ledger.Layout{}
	for _, k := range skus {
		for _, v := range k.SKU.Versions {
			if v.Kept == nil {
				continue
			}
			if layout := k.Chain(v.Number).ContradictedLayout(); layout != ledger.UnknownLayout {
				contradicted[reservation.VersionID{ActivityID: k.SKU.ActivityID, SKUID: k.SKU.SKUID, Version: v.Number}] = layout
			}
		}
	}
	if len(contradicted) > 0 {
		_ = clearer.ClearLayouts(ctx, contradicted) // the report is valid without it, and the next run tries again
	}
}
