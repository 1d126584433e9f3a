package daemon

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/schedule"
	"github.com/seckill/reconciler/internal/taskkind"
)

// A detector opens and resolves tasks as a part of a job. Its error, panic or timeout stops neither that job nor
// another detector.
type detector struct {
	name  taskkind.Closer
	jobs  []string
	limit time.Duration // for one review; the job's limit also applies

	// review runs after the job's own work, even if that has failed. It is nil for a detector that needs what its job
	// has read. That job calls [Daemon.detect] itself.
	review func(context.Context) error
}

// detectors lists every closer of package taskkind, except those that are a job's own work: reconciliation, refence,
// discovery and reselling.
func (d *Daemon) detectors() []detector {
	watchGateways := func(ctx context.Context) error { return d.Monitor.WatchGateways(ctx, d.scopes) }

	return []detector{
		{name: taskkind.StockRowWatch, jobs: []string{JobImpact}, limit: 15 * time.Second},
		{name: taskkind.GatewayWatch, jobs: []string{JobImpact}, limit: 15 * time.Second, review: watchGateways},
		{name: taskkind.RejectionWatch, jobs: []string{JobImpact}, limit: 30 * time.Second, review: d.consumerWatch.ReviewAllRejected},
		{name: taskkind.SoldOutWatch, jobs: []string{JobProbe}, limit: 20 * time.Second},
		{name: taskkind.SanityChecks, jobs: []string{JobProbe}, limit: 30 * time.Second, review: d.sanityChecks.Review},
		{name: taskkind.ConsumerWatch, jobs: []string{JobEarlyCheck}, limit: time.Minute},
		{name: taskkind.BuyerWaits, jobs: []string{JobEarlyCheck, JobBacklog}, limit: 30 * time.Second},
		{name: taskkind.RedisWatch, jobs: []string{JobReconcileQuick}, limit: time.Minute},
	}
}

// detect runs one review of a listed detector.
func (d *Daemon) detect(ctx context.Context, name taskkind.Closer, review func(context.Context) error) error {
	all := d.detectors()
	i := slices.IndexFunc(all, func(listed detector) bool { return listed.name == name })

	return schedule.Detect(ctx, string(name), all[i].limit, review)
}

// withDetectors returns a job's own work, followed by the reviews of its detectors.
func withDetectors(detectors []detector, job string, work jobFunc) jobFunc {
	if work == nil {
		return nil
	}

	return func(ctx context.Context) (schedule.Result, error) {
		result, err := schedule.Recovering(ctx, work)

		for _, next := range detectors {
			if next.review == nil || !slices.Contains(next.jobs, job) {
				continue
			}

			// Without a failure, err must stay unjoined: see [schedule.Skipping].
			if failure := schedule.Detect(yieldingIn(ctx), string(next.name), next.limit, next.review); failure != nil {
				err = errors.Join(err, failure)
			}
		}

		return result, err
	}
}
