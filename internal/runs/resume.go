package runs

import (
	"context"
	"errors"
	"time"

	"github.com/seckill/reconciler/reconcile"
)

// ErrNothingToResume means that no deep run of this selection was interrupted.
var ErrNothingToResume = errors.New("there is nothing to resume: no deep run of this selection was cut off in the last day, with none finished since. Run without --resume")

// continueOrBegin makes the run. If the interrupted run had other checks, it starts a new one, unless resuming
// was demanded.
func (r *Runner) continueOrBegin(ctx context.Context, q Request, o *reconcile.Options, out *Outcome) (*reconcile.Report, error) {
	stored := !q.NoStore && out.NotStored == nil
	report, err := r.reconcile(ctx, *o, stored)
	if q.Resume || !errors.Is(err, reconcile.ErrOtherSelection) {
		return report, err
	}
	r.Log.Info("an interrupted reconciliation is not continued", "run_id", o.RunID, "error", err)
	o.Resume, o.RunID = nil, reconcile.NewRunID()
	if stored {
		out.NotStored = r.beginNew(ctx, q, *o, time.Now())
	}
	return r.reconcile(ctx, *o, stored && out.NotStored == nil)
}
