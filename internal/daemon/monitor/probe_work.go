package monitor

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/runs"
	"github.com/seckill/reconciler/internal/schedule"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/telemetry"
)

// sampleWork exports open tasks, open transfers and the last comparisons.
func (m *Monitor) sampleWork(ctx context.Context) error {
	ages, err := m.stores.Postgres.TaskAges(ctx)
	if err != nil {
		return err
	}
	tasks := make([]telemetry.OpenTasks, len(ages))
	for i, t := range ages {
		tasks[i] = telemetry.OpenTasks{Kind: t.Kind, Count: t.Count, Oldest: t.Oldest}
	}
	m.metrics.SetTasks(tasks)
	pending, oldest, err := m.stores.Postgres.OpenTransfers(ctx)
	if err != nil {
		return err
	}
	m.metrics.SetTransfers(pending, oldest)
	added, withdrawn, err := m.stores.Postgres.SuppliedUnits(ctx)
	if err != nil {
		return err
	}
	m.metrics.SetSupplied(added, withdrawn)
	last, err := m.stores.Postgres.LastRuns(ctx)
	if err != nil {
		return err
	}
	runs := make([]telemetry.Reconciliation, len(last))
	for i, r := range last {
		runs[i] = telemetry.Reconciliation{Mode: r.Mode, Verdict: string(r.Verdict), FinishedAt: r.FinishedAt, Incomplete: r.Incomplete}
	}
	overdue, err := m.overdue(last)
	m.metrics.SetReconciliations(runs, overdue)
	return errors.Join(err, m.sampleReports(ctx), m.samplePurge(ctx))
}

// samplePurge exports what the last purge had to keep, also if a command made it.
func (m *Monitor) samplePurge(ctx context.Context) error {
	kept, err := m.stores.Postgres.ClaimsKeptByLastPurge(ctx)
	if err == nil {
		m.metrics.SetClaimsKept(kept)
	}
	return err
}

// reportsInterval is how often old reports are looked for: there may be many.
const reportsInterval = time.Hour

// sampleReports exports for how long reports have outlived reconcile.retention:
// without purge.schedule, all but the routine ones pile up until a person purges.
func (m *Monitor) sampleReports(ctx context.Context) error {
	keep, dir := m.cfg.Reconcile.Retention, m.cfg.Reconcile.ReportDir
	if keep <= 0 || time.Since(m.looked) < reportsInterval {
		return nil
	}
	late := func(oldest time.Time) time.Duration { return max(time.Since(oldest)-keep, 0) }
	overdue := map[string]time.Duration{}
	stored, err := m.stores.Postgres.PlanPurge(ctx, pgstore.PurgeReports, keep, 0)
	if err != nil {
		return err
	}
	if overdue["postgres"] = 0; stored.Count > 0 {
		overdue["postgres"] = late(stored.Oldest)
	}
	if dir != "" {
		files, err := runs.Older(dir, time.Now().Add(-keep))
		if err != nil {
			return err
		}
		if overdue["report_dir"] = 0; len(files) > 0 {
			overdue["report_dir"] = late(files[0].At)
		}
	}
	m.looked = time.Now()
	m.metrics.SetReports(overdue)
	return nil
}

// overdue is for how long each mode of reconciliation has been due by its
// schedule. One that never finished counts from the start of the process.
func (m *Monitor) overdue(last []pgstore.RunSummary) (map[string]time.Duration, error) {
	overdue := map[string]time.Duration{}
	for mode, spec := range map[string]string{"quick": m.cfg.Reconcile.Quick, "deep": m.cfg.Reconcile.Deep} {
		if spec == "" {
			continue
		}
		when, err := schedule.ParseSchedule(spec)
		if err != nil {
			return nil, err
		}
		finished := m.began
		if i := slices.IndexFunc(last, func(r pgstore.RunSummary) bool { return r.Mode == mode }); i >= 0 {
			finished = last[i].FinishedAt
		}
		if due := when.Next(finished.UTC()); !due.IsZero() {
			overdue[mode] = max(time.Since(due), 0)
		}
	}
	return overdue, nil
}
