package monitor

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/gatewayreport"
	"github.com/seckill/reconciler/internal/inspect"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/internal/taskkind"
	"github.com/seckill/reconciler/reservation"
)

// gatewayReadLimit leaves the detector time to record that Redis hangs.
const gatewayReadLimit = 10 * time.Second

// WatchGateways keeps a task open for each lasting problem of the gateway service, while a sale is on or near.
func (m *Monitor) WatchGateways(ctx context.Context, scopes *stores.Scopes) error {
	store := m.stores.Postgres

	evaluation, err := store.Tasks.Evaluate(ctx, taskkind.GatewayWatch)
	if err != nil {
		return err
	}

	watch, err := m.lastGatewayWatch(ctx)
	if err != nil {
		return err
	}

	registered, err := scopes.Registered(ctx)
	if err != nil {
		return err
	}

	findings := m.checkGateways(ctx, evaluation, watch, inspect.NeedGateways(registered, evaluation.StartedAt))
	if !watch.LastReport.IsZero() {
		if err := store.NoteGateways(ctx, *watch); err != nil {
			return err
		}
	}

	_, err = evaluation.Report(ctx, findings)

	return err
}

// lastGatewayWatch copies a dismissal into the watch, where it outlasts the purge of its task.
func (m *Monitor) lastGatewayWatch(ctx context.Context) (*gatewayreport.Watch, error) {
	seen, err := m.stores.Postgres.LastObservations(ctx)
	if err != nil {
		return nil, err
	}

	watch := cmp.Or(seen.Gateways, &gatewayreport.Watch{})
	if !watch.ExpectsReports() {
		return watch, nil
	}

	dismissed, err := m.stores.Postgres.Tasks.List(ctx, pgstore.TaskFilter{
		Kinds: []string{taskkind.TaskGatewayUnhealthy}, Scope: new(""), Cause: gatewayreport.CauseNotReporting,
		States: []pgstore.TaskState{pgstore.TaskRejected}, Limit: 1,
	})
	if len(dismissed) > 0 {
		watch.RetiredAt = dismissed[0].DecidedAt
	}

	return watch, err
}

// checkGateways advances the watch. A fault of Redis is no error here, because the status summary reports it as such.
func (m *Monitor) checkGateways(ctx context.Context, evaluation *pgstore.Evaluation, watch *gatewayreport.Watch, near []pgstore.RegisteredScope) pgstore.Findings {
	ctx, cancel := context.WithTimeout(ctx, gatewayReadLimit)
	defer cancel()

	now := evaluation.StartedAt
	reading, err := m.stores.Redis.GatewayReports(ctx)
	fleet := inspect.AssessGateways(reading, m.cfg, near)
	watch.Saw(now, reading)
	found := watch.Check(now, fleet)

	saleNear := len(near) > 0
	redisWorks := err == nil
	if redisWorks && len(found) > 0 {
		saleNear, redisWorks = m.askRedis(ctx, pgstore.ScopesOf(near))
	}

	watch.Blind = !redisWorks && saleNear && watch.ExpectsReports()
	if !redisWorks {
		clear(watch.Since) // the gateways get their full time to recover afterwards
	}

	switch {
	case !saleNear:
		return pgstore.Findings{Covers: pgstore.Everything, Reason: "over: no sale is on or near"}
	case !redisWorks:
		return pgstore.Findings{}
	default:
		return gatewayFindings(found, evaluation.Open())
	}
}

// askRedis reports whether some bucket is not closed, and whether Redis would serve a healthy gateway.
func (m *Monitor) askRedis(ctx context.Context, scopes []reservation.Scope) (unclosed, works bool) {
	redis := m.stores.Redis
	snapshots := redis.Snapshots(ctx, scopes)

	unclosed = slices.ContainsFunc(snapshots, func(s redisstore.Snapshot) bool { return string(s.State) != reservation.ScopeClosed })
	works = !slices.ContainsFunc(snapshots, redisstore.Snapshot.Unreachable) &&
		len(redis.RefusedWrites(ctx, scopes)) == 0 && redis.AcceptsGatewayReports(ctx)

	return unclosed, works
}

// gatewayFindings gives the tasks no sample, because a sample's subjects are taken for reservations.
func gatewayFindings(found []gatewayreport.Finding, open []pgstore.Task) pgstore.Findings {
	findings := pgstore.Findings{Covers: pgstore.Everything, Reason: "over: the gateways' reports no longer show it"}

	for _, f := range found {
		if f.Cause == gatewayreport.CauseNotReporting {
			findings.Covers = nil // nothing is known of the other problems
		}

		if f.Lasting || slices.ContainsFunc(open, func(t pgstore.Task) bool { return t.Cause == f.Cause }) {
			findings.Firing = append(findings.Firing, reservation.TaskReport{
				Kind: taskkind.TaskGatewayUnhealthy, Cause: f.Cause, Count: max(f.Instances, 1), Detail: f.Detail,
			})
		}
	}

	return findings
}
