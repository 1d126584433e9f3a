package daemon

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/seckill/reconciler/fencer/earlyrecovery"
	"github.com/seckill/reconciler/internal/repair/reconcilerun"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reconcile"
)

// Verdict is the result of [Daemon.Once].
type Verdict struct {
	Jobs       []JobVerdict `json:"jobs"`
	Incomplete bool         `json:"incomplete"` // some evidence could not be read
	Drift      bool         `json:"drift"`      // Redis and PostgreSQL still disagree
	// Reconciliation is the one after the workers, or nil if it failed.
	Reconciliation *reconcile.Report `json:"reconciliation"`

	Attention // zero until [Daemon.WithAttention]

	walk lastWalk
}

// lastWalk is what early recovery has last seen of the buyers.
type lastWalk struct {
	began time.Time
	seen  earlyrecovery.Seen
}

// JobVerdict is one worker's part of a [Verdict].
type JobVerdict struct {
	Job       string           `json:"job"`
	Counts    map[string]int   `json:"counts"`
	Rows      map[string]int   `json:"rows"` // decisions by row of the table
	Decisions []worker.Counted `json:"decisions"`
	Error     string           `json:"error,omitempty"`
}

// newJobVerdict is the part of a job that decides no reservations.
func newJobVerdict(job string, counts map[string]int) JobVerdict {
	return JobVerdict{Job: job, Counts: counts, Rows: map[string]int{}, Decisions: []worker.Counted{}}
}

// Once runs one pass of every worker, then a quick reconciliation, and stores the sale reports that are due.
func (d *Daemon) Once(ctx context.Context) Verdict {
	d.dispatch.TellFirstRefusal = true
	v := Verdict{Jobs: d.salesOnce(ctx)}
	for _, w := range d.workers() {
		tally, err := w.pass(ctx)
		d.recordPass(tally)
		job := JobVerdict{Job: w.name, Counts: tally.Counts(), Rows: tally.ByRow(), Decisions: tally.Sorted()}
		if err != nil {
			job.Error = err.Error()
		}
		v.Jobs = append(v.Jobs, job)
		v.Incomplete = v.Incomplete || err != nil || tally.Unknown > 0
	}
	v = d.walkOnce(ctx, v)
	d.flushAudit(ctx)
	if err := d.sanityChecks.Review(ctx); err != nil {
		d.log.Warn("cannot tell whether a failed control passes now; its task stays open", "error", err)
	}

	followed := d.returnOnce(ctx)
	v.Jobs = append(v.Jobs, followed)
	v.Incomplete = v.Incomplete || followed.Error != ""

	v = v.with(d.compareOnce(ctx))
	d.saleReportsOnce(ctx)
	return v
}

func (d *Daemon) compareOnce(ctx context.Context) (reconcilerun.Outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, d.cfg.Reconcile.QuickLimit)
	defer cancel()
	if err := d.newFailoverWatch().Search(ctx); err != nil {
		d.log.Warn("the next run may not notice a Redis failover", "error", err)
	}
	out, err := d.runner.Run(ctx, d.request(ctx, false))
	if err == nil {
		d.placeOrders(ctx, out.Report)
	}
	return out, err
}

// with adds the result of the reconciliation.
func (v Verdict) with(out reconcilerun.Outcome, err error) Verdict {
	job := newJobVerdict(JobReconcileQuick, map[string]int{})
	if err == nil {
		v.Reconciliation, job.Counts = out.Report, counted(out)
		v.Drift = out.Report.Drift()
		err = errors.Join(verdictError(out.Report), out.NotStored)
	}
	if err != nil {
		job.Error, v.Incomplete = err.Error(), true
	}
	v.Jobs = append(v.Jobs, job)
	return v
}

var errIncomplete = errors.New("evidence is incomplete")

// Err is nil for a complete verdict.
func (v Verdict) Err() error {
	if !v.Incomplete {
		return nil
	}
	var errs []error
	for _, job := range v.Jobs {
		if job.Error != "" {
			errs = append(errs, fmt.Errorf("%s: %s", job.Job, job.Error))
		}
	}
	return errors.Join(append([]error{errIncomplete}, errs...)...)
}
