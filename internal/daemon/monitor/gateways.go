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

const (
	// gatewayReadLimit leaves the detector time to record that Redis hangs.
	gatewayReadLimit = 10 * time.Second
	// gatewaySample is how many buckets show whether Redis works. So many spread over all masters of a cluster.
	gatewaySample = 128
)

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

// lastGatewayWatch copies a dismissal into the watch, where it outlasts the purge of its task. Only a rejection
// counts: an operator who resolves the task believes that the gateways are back, and must hear if they are not.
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
	// These few reads do not yield to buyers, or they would time out in the very rush that they should report.
	ctx, cancel := context.WithTimeout(new(redisstore.Work).In(ctx), gatewayReadLimit)
	defer cancel()

	open := map[string]bool{}
	for _, task := range evaluation.Open() {
		open[task.Cause] = true
	}

	before := *watch
	now := evaluation.StartedAt
	reading, err := m.stores.Redis.GatewayReports(ctx)
	fleet := inspect.AssessGateways(reading, m.cfg, near)
	watch.Saw(now, reading)
	found := watch.Check(now, fleet, open)

	saleNear := len(near) > 0
	redisWorks := err == nil
	if redisWorks && len(found) > 0 {
		saleNear, redisWorks = m.askRedis(ctx, pgstore.ScopesOf(near))
	}

	watch.Blind = !redisWorks && saleNear && watch.ExpectsReports()
	if !redisWorks {
		watch.Discard(before)
	}

	switch {
	case !saleNear:
		return pgstore.Findings{Covers: pgstore.Everything, Reason: "over: no sale is on or near"}
	case !redisWorks:
		return pgstore.Findings{}
	default:
		return gatewayFindings(found)
	}
}

// askRedis reports whether some bucket is not closed, and whether Redis would serve a healthy gateway.
func (m *Monitor) askRedis(ctx context.Context, scopes []reservation.Scope) (unclosed, works bool) {
	redis := m.stores.Redis

	for sample := range slices.Chunk(scopes, gatewaySample) {
		snapshots := redis.Snapshots(ctx, sample)
		if slices.ContainsFunc(snapshots, redisstore.Snapshot.Unreachable) {
			return true, false
		}

		if slices.ContainsFunc(snapshots, func(s redisstore.Snapshot) bool { return string(s.State) != reservation.ScopeClosed }) {
			return true, len(redis.RefusedWrites(ctx, sample)) == 0 && redis.AcceptsGatewayReports(ctx)
		}
	}

	return false, redis.AcceptsGatewayReports(ctx)
}

// gatewayFindings gives the tasks no sample, because a sample's subjects are taken for reservations.
func gatewayFindings(found []gatewayreport.Finding) pgstore.Findings {
	findings := pgstore.Findings{Covers: pgstore.Everything, Reason: "over: the gateways' reports no longer show it"}

	for _, f := range found {
		if f.Cause == gatewayreport.CauseNotReporting {
			findings.Covers = nil // nothing is known of the other problems
		}

		if f.Lasting {
			findings.Firing = append(findings.Firing, reservation.TaskReport{
				Kind: taskkind.TaskGatewayUnhealthy, Cause: f.Cause, Count: max(f.Instances, 1), Detail: f.Detail,
			})
		}
	}

	return findings
}
