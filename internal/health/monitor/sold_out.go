package monitor

import (
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/internal/stock/reselling"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// watchSoldOut opens a task for each open sale that is sold out although cancelled orders hold some of its units.
// The task stays until the sale ends, even if the sale is paused or sells again, so that it notifies once.
// With reselling enabled there is no such task, because those units go back on sale.
func (m *Monitor) watchSoldOut(ctx context.Context, registered []pgstore.RegisteredScope, snapshots []redisstore.Snapshot) error {
	resells := m.cfg.Returns.Enabled
	if !resells {
		began := time.Now()
		if began.Before(m.nextSoldOutCheck) || slices.ContainsFunc(snapshots, redisstore.Snapshot.Unreachable) {
			return nil // the state is unknown, so the tasks stay as they are
		}
		defer func() { m.nextSoldOutCheck = began.Add(min(30*time.Since(began), 5*time.Minute)) }() // no buyer waits for it, so it must cost little
	}

	evaluation, err := m.stores.Postgres.Tasks.Evaluate(ctx, taskkind.SoldOutWatch)
	if err != nil {
		return err
	}

	var candidates map[reservation.VersionID]int64
	if !resells {
		candidates = soldOutOrReported(registered, snapshots, evaluation.Open())
	}

	firing, err := m.unsoldReports(ctx, candidates)
	if err != nil {
		return err
	}

	_, err = evaluation.Report(ctx, pgstore.Findings{
		Firing: firing, Covers: pgstore.Everything, Reason: "over: no cancelled order keeps a buyer from this sale any more",
	})

	return err
}

// unsoldReports returns a report for each of the versions that has unsold units. It leaves out a version whose unsold units
// an operator has accepted, also if more orders were cancelled since.
func (m *Monitor) unsoldReports(ctx context.Context, buckets map[reservation.VersionID]int64) (reports []reservation.TaskReport, _ error) {
	const kind = reconcile.CheckCancelledHoldsStock
	if len(buckets) == 0 {
		return nil, nil
	}
	units, err := reselling.Unsold(ctx, m.stores.Redis, m.stores.Postgres, buckets)
	if err != nil || len(units) == 0 {
		return nil, err
	}
	accepted, err := m.stores.Postgres.Registry.Acceptances(ctx, kind)
	for _, a := range accepted {
		delete(units, a.Scope.VersionID())
	}
	for v, n := range units {
		reports = append(reports, reservation.TaskReport{Kind: kind, Scope: v.Scope(0).Tag(), Cause: reservation.CauseSoldOut, Count: n})
	}
	return reports, err
}

// soldOutOrReported returns the open versions that have no unit in any bucket or have a task, with the number of their buckets.
func soldOutOrReported(registered []pgstore.RegisteredScope, snapshots []redisstore.Snapshot, tasks []pgstore.Task) map[reservation.VersionID]int64 {
	hasTask := map[string]bool{}
	for _, task := range tasks {
		hasTask[task.Scope] = true
	}

	empty := map[reservation.VersionID]int64{}
	found := map[reservation.VersionID]int64{}

	for i, r := range registered {
		s := snapshots[i]
		v := r.Scope.VersionID()
		if s.Err != nil || s.State == lua.StateClosed || r.State == reservation.ScopeClosed || s.TimeMS >= r.EndsAt.UnixMilli() {
			continue
		}

		if s.State == lua.StateActive && s.Available == 0 {
			empty[v]++
		}
		if empty[v] == r.Buckets || hasTask[v.Scope(0).Tag()] {
			found[v] = r.Buckets
		}
	}

	return found
}
