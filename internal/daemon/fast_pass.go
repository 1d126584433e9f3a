package daemon

import (
	"context"
	"time"

	"golang.org/x/time/rate"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/fastpass"
	"github.com/seckill/reconciler/internal/schedule"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/internal/worker"
)

// The parts of the fast pass, as the log names them. To operators and metrics they belong to [JobEarlyCheck].
const (
	FastRelease = JobEarlyCheck + "/release"
	FastConfirm = JobEarlyCheck + "/confirm"
	FastResend  = JobEarlyCheck + "/resend"
)

// newFastPass gives it stores without metrics, so that its failed reads raise no alert.
func (d *Daemon) newFastPass() *fastpass.Pass {
	return fastpass.New(fastpass.Deps{
		Early:  worker.Early{Worker: &d.earlyCheck.Worker, Paused: d.paused, Settler: d.compensator, Sender: d.dispatch},
		Scopes: d.scopes, Redis: d.Redis, Postgres: d.Postgres,
		Messages: d.absences, Consumers: d.Evidence, Sends: d.dispatch, Every: d.cfg.Fencer.Every,
	})
}

// fastPassJobs start in quick succession and so share their reads. They follow the fencer, whose poll wakes them.
func (d *Daemon) fastPassJobs() []schedule.Job {
	if d.dryRun || d.cfg.Mode != config.ModeAct {
		return nil
	}

	percent := d.cfg.Fencer.Every / 100

	return []schedule.Job{
		d.fastPassJob(FastRelease, 31*percent, d.fastPass.Release),
		d.fastPassJob(FastConfirm, 37*percent, d.fastPass.Confirm),
		d.fastPassJob(FastResend, 43*percent, d.fastPass.Resend),
	}
}

func (d *Daemon) fastPassJob(name string, offset time.Duration, part func(context.Context) *worker.Tally) schedule.Job {
	run := func(ctx context.Context) *worker.Tally {
		if !d.Config().Fencer.FastPass() {
			return worker.NewTally()
		}

		work := &redisstore.Work{Yields: true, Limit: earlyCheckYield, Holds: d.scopes.Held, Releases: name == FastRelease, Confirms: name == FastConfirm}
		tally := part(work.In(ctx))

		d.recordPass(tally)
		d.metrics.JobItems(JobEarlyCheck, tally.Counts())

		return tally
	}

	logged := &rate.Sometimes{Interval: logInterval}

	return schedule.Job{
		Name: name, Schedule: "@every " + d.cfg.Fencer.Every.String(), Limit: hardLimit(earlyCheckLimit),
		Auxiliary: true, Offset: offset, Wanted: d.wantsFastPass, Quiet: append(worker.QuietCounts(), worker.DoneOrderCreated),
		Run: func(ctx context.Context) (schedule.Result, error) {
			tally := run(ctx)
			if tally.HasFailed() && ctx.Err() == nil { // no error: the early check reports one that lasts
				logged.Do(func() {
					d.log.Info("the fast pass leaves some work to the early check", "job", name, "error", tally.Err())
				})
			}

			return tally.Counts(), nil
		},
		RunByHand: func(ctx context.Context) (schedule.Result, error) {
			tally := run(ctx)
			return tally.Counts(), tally.Err()
		},
	}
}

// wantsFastPass asks no server, so an idle daemon pays nothing for the fast pass.
func (d *Daemon) wantsFastPass() bool {
	wanted := d.scopes.SawUndecided() && d.Config().Fencer.FastPass()
	if !wanted {
		d.fastPass.Idle()
	}

	return wanted
}
