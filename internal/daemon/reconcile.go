package daemon

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/lifecycle"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/runs"
	"github.com/seckill/reconciler/internal/schedule"
	"github.com/seckill/reconciler/reconcile"
)

// Names of the jobs that compare both sides (protocol §5).
const (
	JobReconcileQuick = "reconcile-quick" // numbers of all scopes, members of those with drift
	JobReconcileDeep  = "reconcile-deep"  // members of all scopes
)

// actor is who acts where nobody asked the daemon to.
const actor = "reconciler"

// comparison is the part of the daemon that reconciles. It has pools of its
// own, so that the workers never wait for it.
type comparison struct {
	clients  *redisstore.Clients
	postgres *pgstore.Store
	runner   *runs.Runner

	mu       sync.Mutex
	deviates map[reconcile.Scope]deviation // as last compared
}

// deviation is by how many units the numbers of a scope differ, in either direction.
type deviation struct{ invariant, count int64 }

// comparisonConns is one connection for the snapshot of the orders, one for
// claims, and one each for what is stored meanwhile and for the webhook.
const comparisonConns = 4

func (d *Daemon) openComparison(ctx context.Context) (err error) {
	c := &d.comparison
	if c.clients, err = redisstore.Open(ctx, d.cfg.Redis); err != nil {
		return err
	}
	redis, err := redisstore.New(c.clients, d.cfg.Redis.CommandTimeout)
	if err != nil {
		return err
	}
	redis = redis.Guarded(d.permit)
	p := d.cfg.Postgres
	p.MaxConns = comparisonConns
	postgres, err := pgstore.Open(ctx, p, pgstore.Named("reconciler reconcile"))
	if err != nil {
		return err
	}
	c.postgres = postgres.Guarded(d.permit)
	reconciler, repairing := runs.Reconciler(redis, c.postgres), effects{redis, d.log, d.users}
	transfers := runs.NewTransfers(redis, c.postgres, reconciler, planner)
	transfers.Worker.Stocks = repairing
	reconciler.Mender, reconciler.Mover = repairing, transfers.Filler
	c.runner = &runs.Runner{
		Reconciler: reconciler, Store: c.postgres,
		Locks:  runs.LockOptions{URL: p.URL, ConnectTimeout: p.ConnectTimeout},
		Holder: holder(), Log: d.log, Archive: runs.Archive(d.cfg.Reconcile.ReportDir),
	}
	return nil
}

func (c *comparison) close() error {
	if c.postgres != nil {
		c.postgres.Close()
	}
	if c.clients == nil {
		return nil
	}
	return c.clients.Close()
}

// comparing is a job that compares, and how far it may go.
type comparing struct {
	name     string
	schedule string
	limit    time.Duration
	deep     bool
	quietly  string // the findings of the last pass, so that only what changed is logged
}

// storing is what a pass may take beyond its limit, to store what it found.
const storing = time.Minute

// comparisons are the jobs that compare; one that has no schedule is none.
func (d *Daemon) comparisons() []schedule.Job {
	r := d.cfg.Reconcile
	var jobs []schedule.Job
	for _, c := range []*comparing{
		{name: JobReconcileQuick, schedule: r.Quick, limit: r.QuickLimit},
		{name: JobReconcileDeep, schedule: r.Deep, limit: r.DeepLimit, deep: true},
	} {
		if c.schedule == "" {
			continue
		}
		jobs = append(jobs, schedule.Job{
			Name: c.name, Schedule: c.schedule, Limit: c.limit + storing, Quiet: []string{"scopes", "drift", "incomplete", "findings", "tasks"},
			Run: func(ctx context.Context) (schedule.Result, error) { return d.compare(ctx, c) },
		})
	}
	return jobs
}

// compare makes one pass. Where another run holds the locks it steps aside.
func (d *Daemon) compare(ctx context.Context, c *comparing) (schedule.Result, error) {
	limited, cancel := limit(ctx, c)
	defer cancel()
	out, err := d.comparison.runner.Run(limited, d.request(ctx, c.deep))
	if locked, ok := errors.AsType[*pgstore.RunLockedError](err); ok {
		d.log.Info("stepping aside: another run is at work", "job", c.name, "lock", locked.Name, "holder", locked.Holder)
		return schedule.Result{"stepped_aside": 1}, nil
	}
	if err != nil {
		return nil, err
	}
	d.observed(out.Report)
	d.tell(c, out.Report)
	d.placeOrders(limited, out.Report)
	return counted(out), errors.Join(context.Cause(ctx), verdictError(out.Report), out.NotStored, d.keepCurrent(ctx))
}

// keepCurrent looks whether Redis still sells the versions that it should.
func (d *Daemon) keepCurrent(ctx context.Context) error {
	change := d.cfg.Reconcile.Repair == config.RepairAuto && d.permit(ctx) == nil
	behind, err := (&lifecycle.Manager{Redis: d.Redis, Registry: d.Postgres}).KeepCurrent(ctx, change)
	for _, v := range behind {
		d.log.Warn("Redis has lost an activity's current_version: gateways do not find the sale", "activity", v.ActivityID, "version", v.Version, "set_again", change && err == nil)
	}
	return err
}

// limit bounds a pass. A quick one reports what it could not read in time; a
// deep one is told to stop, and the next one continues it.
func limit(ctx context.Context, c *comparing) (context.Context, context.CancelFunc) {
	if !c.deep {
		return context.WithTimeout(ctx, c.limit)
	}
	ctx, cancel := context.WithCancel(ctx)
	timer := time.AfterFunc(c.limit, cancel)
	return ctx, func() { timer.Stop(); cancel() }
}

// request is a pass of the daemon: all scopes, all checks, its own repairs.
func (d *Daemon) request(ctx context.Context, deep bool) runs.Request {
	r := d.cfg.Reconcile
	q := runs.Request{
		Options:     reconcile.Options{Settle: r.Settle, Batch: r.Batch, Rate: r.Rate, Deep: deep, StuckAfter: d.cfg.Transfer.StuckAfter},
		ResumeIfAny: true, Tasks: true, Actor: actor, EscalateAfter: d.policies.Load().EscalateAfter,
	}
	if r.Repair == config.RepairAuto && !d.mode.Observes(ctx) {
		q.Options.Repair = &reconcile.RepairOptions{
			Actor: actor, Max: r.MaxRepairs, Policy: *d.policies.Load(), Approve: func(int) bool { return true },
			FillDeficit: d.cfg.Transfer.FillDeficit == config.FillAuto,
		}
	}
	return q
}

// counted is what a pass came to.
func counted(out runs.Outcome) schedule.Result {
	items := schedule.Result{"scopes": len(out.Report.Scopes), "tasks": out.Opened, "resolved": out.Resolved}
	for _, s := range out.Report.Scopes {
		if s.Verdict != reconcile.VerdictConsistent {
			items[string(s.Verdict)]++
		}
	}
	for _, f := range out.Report.Findings {
		if f.Stands() {
			items["findings"]++
		} else {
			items["repaired"]++
		}
	}
	return items
}

// verdictError is why a pass is incomplete; drift is no error of the pass.
func verdictError(r *reconcile.Report) error {
	if r.Verdict != reconcile.VerdictIncomplete {
		return nil
	}
	first := r.Incomplete[0]
	where := "all scopes"
	if first.Scope != nil {
		where = first.Scope.Reservation().Tag()
	}
	return fmt.Errorf("incomplete in %d places, such as %s of %s: %s", len(r.Incomplete), first.Source, where, first.Reason)
}

// observed exports what a pass found.
func (d *Daemon) observed(r *reconcile.Report) {
	scopes := map[string]int{
		string(reconcile.VerdictConsistent): 0, string(reconcile.VerdictDrift): 0, string(reconcile.VerdictIncomplete): 0,
	}
	for _, s := range r.Scopes {
		scopes[string(s.Verdict)]++
	}
	d.metrics.SetReconciled(r.Mode, scopes, r.Summary)
	if sum, known := d.comparison.deviation(r); known {
		d.metrics.SetDeviation(sum.invariant, sum.count)
	}
}

// deviation adds up by how much the scopes deviate. One that this pass could not
// read counts as last compared, so that it neither hides nor stops the others; one
// that Redis has lost, and one that is no longer there, count no more. It is not
// known while no scope was ever compared.
func (c *comparison) deviation(r *reconcile.Report) (sum deviation, known bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	lost := map[reconcile.Scope]bool{}
	for _, f := range r.Findings {
		lost[f.Scope] = lost[f.Scope] || f.Check == reconcile.CheckConfigMissing
	}
	now := map[reconcile.Scope]deviation{}
	for _, s := range r.Scopes {
		was, compared := c.deviates[s.Scope]
		if n := s.Redis; n != nil && n.Initial != nil && n.Available != nil && n.Reserved != nil {
			was.invariant, compared = abs(*n.Initial-*n.Available-*n.Reserved), true
		}
		if s.Deviation != nil {
			was.count = abs(*s.Deviation)
		}
		if compared && !lost[s.Scope] {
			now[s.Scope] = was
			sum.invariant += was.invariant
			sum.count += was.count
		}
	}
	c.deviates = now
	return sum, len(now) > 0 || r.Verdict != reconcile.VerdictIncomplete
}

func abs(n int64) int64 { return max(n, -n) }

// tell logs what a pass found, if it is not what the one before found.
func (d *Daemon) tell(c *comparing, r *reconcile.Report) {
	var found []string
	for _, check := range slices.Sorted(maps.Keys(r.Summary)) {
		if n := r.Summary[check]; n > 0 {
			found = append(found, fmt.Sprintf("%s=%d", check, n))
		}
	}
	findings := strings.Join(found, " ")
	if findings == c.quietly || (findings == "" && r.Verdict == reconcile.VerdictIncomplete) {
		return
	}
	c.quietly = findings
	if findings == "" {
		d.log.Info("what was found before is found no more", "job", c.name, "run_id", r.RunID)
		return
	}
	d.log.Warn("both sides contradict each other", "job", c.name, "run_id", r.RunID, "findings", findings)
}
