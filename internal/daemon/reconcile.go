package daemon

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/lifecycle"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/runs"
	"github.com/seckill/reconciler/internal/schedule"
	"github.com/seckill/reconciler/reconcile"
)

// actor is who acts where nobody asked the daemon to.
const actor = "reconciler"

// comparisonConns is one connection for the snapshot of the orders, one for
// claims, and one each for what is stored meanwhile and for the webhook.
const comparisonConns = 4

func (d *Daemon) openComparison(ctx context.Context) (err error) {
	if d.comparing, err = d.Separate(ctx, "reconciler reconcile", comparisonConns); err != nil {
		return err
	}
	redis, postgres, p := d.comparing.Redis, d.comparing.Postgres, d.cfg.Postgres
	reconciler, repairing := runs.Reconciler(redis, postgres), d.Monitor.LogChanges(redis)
	transfers := runs.NewTransfers(redis, postgres, reconciler, actor)
	transfers.Worker.Stocks = repairing
	reconciler.Mender, reconciler.Mover = repairing, transfers.Filler
	d.runner = &runs.Runner{
		Reconciler: reconciler, Store: postgres,
		Locks:  runs.LockOptions{URL: p.URL, ConnectTimeout: p.ConnectTimeout},
		Holder: holder(), Log: d.log, Archive: runs.Archive(d.cfg.Reconcile.ReportDir),
	}
	return nil
}

// comparison is a job that compares, and how far it may go.
type comparison struct {
	name         string
	schedule     string
	limit        time.Duration
	deep         bool
	lastFindings string // the findings of the last pass, so that only what changed is logged
}

// storeLimit is what a pass may take beyond its limit, to store what it found.
const storeLimit = time.Minute

func (d *Daemon) comparisonJob(c *comparison) schedule.Job {
	return schedule.Job{
		Name: c.name, Schedule: c.schedule, Limit: c.limit + storeLimit, Quiet: []string{"scopes", "drift", "incomplete", "findings", "tasks"},
		Run: func(ctx context.Context) (schedule.Result, error) { return d.compare(ctx, c) },
	}
}

// compare makes one pass. Where another run holds the locks it steps aside.
func (d *Daemon) compare(ctx context.Context, c *comparison) (schedule.Result, error) {
	limited, cancel := limit(ctx, c)
	defer cancel()
	out, err := d.runner.Run(limited, d.request(ctx, c.deep))
	if locked, ok := errors.AsType[*pgstore.RunLockedError](err); ok {
		d.log.Info("stepping aside: another run is at work", "job", c.name, "lock", locked.Name, "holder", locked.Holder)
		return schedule.Result{"stepped_aside": 1}, nil
	}
	if err != nil {
		return nil, err
	}
	d.Monitor.Compared(out.Report)
	d.logFindings(c, out.Report)
	d.placeOrders(limited, out.Report)
	return counted(out), errors.Join(context.Cause(ctx), verdictError(out.Report), out.NotStored, d.keepCurrent(ctx))
}

// keepCurrent looks whether Redis still sells the versions that it should.
func (d *Daemon) keepCurrent(ctx context.Context) error {
	change := d.cfg.Reconcile.Repair == config.RepairAuto && d.Permit(ctx) == nil
	behind, err := (&lifecycle.Manager{Redis: d.Redis, Registry: d.Postgres}).KeepCurrent(ctx, change)
	for _, v := range behind {
		d.log.Warn("Redis has lost an activity's current_version: gateways do not find the sale", "activity", v.ActivityID, "version", v.Version, "set_again", change && err == nil)
	}
	return err
}

// limit bounds a pass. A quick one reports what it could not read in time; a
// deep one is told to stop, and the next one continues it.
func limit(ctx context.Context, c *comparison) (context.Context, context.CancelFunc) {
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
		ResumeIfAny: true, Tasks: true, Actor: actor, EscalateAfter: d.policy().EscalateAfter,
	}
	if r.Repair == config.RepairAuto && !d.Stores.Mode.Observes(ctx) {
		q.Options.Repair = &reconcile.RepairOptions{
			Actor: actor, Max: r.MaxRepairs, Policy: d.policy(), Approve: func(int) bool { return true },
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

// logFindings logs what a pass found, if it is not what the one before found.
func (d *Daemon) logFindings(c *comparison, r *reconcile.Report) {
	var found []string
	for _, check := range slices.Sorted(maps.Keys(r.Summary)) {
		if n := r.Summary[check]; n > 0 {
			found = append(found, fmt.Sprintf("%s=%d", check, n))
		}
	}
	findings := strings.Join(found, " ")
	if findings == c.lastFindings || (findings == "" && r.Verdict == reconcile.VerdictIncomplete) {
		return
	}
	c.lastFindings = findings
	if findings == "" {
		d.log.Info("what was found before is found no more", "job", c.name, "run_id", r.RunID)
		return
	}
	d.log.Warn("both sides contradict each other", "job", c.name, "run_id", r.RunID, "findings", findings)
}

// placeOrders has claims keep the versions that a pass could learn only from Redis. What
// fails is tried again after the next pass, and changes nothing of this one's verdict.
func (d *Daemon) placeOrders(ctx context.Context, report *reconcile.Report) {
	if d.cfg.Reconcile.Repair != config.RepairAuto || d.Stores.Mode.Observes(ctx) {
		return
	}
	if err := d.runner.Reconciler.PlaceOrdersOf(ctx, d.comparing.Postgres, report); err != nil && ctx.Err() == nil {
		d.log.Warn("the versions of some orders are known to Redis alone: the next pass tries again to note them", "error", err)
	}
}
