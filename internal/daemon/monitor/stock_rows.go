package monitor

import (
	"context"
	"slices"

	"github.com/seckill/reconciler/internal/inspect"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/internal/taskkind"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// watchStockRows keeps a task open for each selling SKU that has no stock row. The shop is then taken to have no units
// of it, unless an operator has dismissed the task because its stock is kept elsewhere.
func (m *Monitor) watchStockRows(ctx context.Context, on inspect.Sources, sales map[reservation.VersionID]*saleStock) error {
	evaluation, err := m.stores.Postgres.Tasks.Evaluate(ctx, taskkind.StockRowWatch)
	if err != nil {
		return err
	}
	lacking, err := m.stores.Postgres.LackingStockRows(ctx, m.sellingWithoutCounter(ctx, sales))
	if err != nil {
		return err
	}

	findings := pgstore.Findings{Reason: "over: the stock row exists, or the SKU is no longer selling"}
	if !slices.ContainsFunc(on.Snapshots, redisstore.Snapshot.Unreachable) { // an unread sale may still be selling
		findings.Covers = pgstore.Everything
	}
	byTag := map[string]reservation.VersionID{}
	for _, id := range lacking {
		tag := id.Scope(0).Tag()
		byTag[tag] = id
		findings.Firing = append(findings.Firing, reservation.TaskReport{Kind: reconcile.CheckOffersTooFew, Scope: tag, Cause: reconcile.CauseNoStockRow, Count: 1})
	}

	reported, err := evaluation.Report(ctx, findings)
	if err != nil {
		return err
	}

	m.impacts.withoutRow = nil
	for _, task := range reported.Firing {
		m.impacts.withoutRow = append(m.impacts.withoutRow, byTag[task.Scope])
	}

	return nil
}

// sellingWithoutCounter lists the versions that buyers can reserve or are queued in, and that the stock view does not show.
func (m *Monitor) sellingWithoutCounter(ctx context.Context, sales map[reservation.VersionID]*saleStock) (ids []reservation.VersionID) {
	var activities []string
	for id, s := range sales {
		if !s.visible && s.offered+s.undecided > 0 {
			ids, activities = append(ids, id), append(activities, id.ActivityID)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	current := m.stores.Redis.KnownCurrentVersions(ctx, slices.Compact(slices.Sorted(slices.Values(activities))))
	return slices.DeleteFunc(ids, func(id reservation.VersionID) bool {
		version, known := current[id.ActivityID]
		return known && version != id.Version
	})
}
