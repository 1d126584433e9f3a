package monitor

import (
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/inspect"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// watchStockRows keeps a task open for each selling SKU that lacks its row in the shop's stock. Such a sale counts as
// one of which the shop has no units.
func (m *Monitor) watchStockRows(ctx context.Context, on inspect.Sources, sales map[reservation.VersionID]*saleStock) error {
	lacking, err := m.stores.Postgres.LackingStockRows(ctx, m.sellingWithoutCounter(ctx, sales))
	if err == nil {
		lacking, err = m.withoutDismissed(ctx, lacking)
	}
	if err != nil {
		return err
	}
	reports := make([]reservation.TaskReport, len(lacking))
	for i, id := range lacking {
		sales[id].visible = true
		reports[i] = reservation.TaskReport{Kind: reconcile.CheckOffersTooFew, Scope: id.Scope(0).Tag(), Cause: reconcile.CauseNoStockRow, Count: 1}
	}
	if slices.ContainsFunc(on.Snapshots, redisstore.Snapshot.Unreachable) { // an unread sale may still be selling
		return m.stores.Postgres.ReportTasks(ctx, reports)
	}
	filter := pgstore.TaskFilter{Kinds: []string{reconcile.CheckOffersTooFew}, Cause: reconcile.CauseNoStockRow}
	return m.replaceTasks(ctx, filter, reports, "over: the stock row exists, or the SKU is no longer selling")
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

// withoutDismissed drops the versions whose task an operator has rejected: their stock is kept elsewhere.
func (m *Monitor) withoutDismissed(ctx context.Context, ids []reservation.VersionID) ([]reservation.VersionID, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	tags := make([]string, len(ids))
	for i, id := range ids {
		tags[i] = id.Scope(0).Tag()
	}
	decided, err := m.stores.Postgres.Tasks.DecidedSince(ctx, tags, time.Unix(0, 0))
	dismissed := map[string]bool{}
	for _, t := range decided {
		if t.Kind == reconcile.CheckOffersTooFew && t.Cause == reconcile.CauseNoStockRow && t.State == pgstore.TaskRejected {
			dismissed[t.Scope] = true
		}
	}
	return slices.DeleteFunc(ids, func(id reservation.VersionID) bool { return dismissed[id.Scope(0).Tag()] }), err
}
