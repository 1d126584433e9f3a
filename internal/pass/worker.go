package pass

import (
	"context"
	"fmt"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// Worker is the part that scanner, fencer and compensator share.
type Worker struct {
	Actor    *Actor
	Claims   Claims
	Pager    Pager
	Scopes   Scopes
	Tasks    Tasks
	Controls Controls // nil: every absence is believed
	Policy   func() reservation.Policy
	Limits   Limits
	Start    Starter // nil: one batch after the other
	// Deprecated: it is not asked. The Redis store yields to buyers by itself.
	Rush func(ctx context.Context) bool

	walk Walk
}

// Through makes one pass over the due members of the index and reports its tasks. The tally is valid even
// if there is an error.
func (w *Worker) Through(ctx context.Context, index reservation.Index, handle Handler) (*Tally, error) {
	tally := NewTally()
	scopes, err := ListScopes(ctx, w.Scopes, index, tally)
	if err != nil {
		return tally, err
	}
	w.walk.Index, w.walk.Held, w.walk.Start = index, w.Scopes.Held, w.Start
	w.walk.Each(ctx, w.Pager, scopes, w.Limits, tally, handle)
	Finish(ctx, w.Tasks, tally)
	return tally, tally.Err()
}

// Controls make sure that a missing order, claim or message could have been seen.
type Controls interface {
	// Hold separates the cases that may go on from those that rest on a failed control, and reports the task of those.
	Hold(ctx context.Context, cases []Case, tally *Tally) (free, held []Case)
}

// Controlled defers the cases that a control holds back, and returns the others.
func (w *Worker) Controlled(ctx context.Context, cases []Case, tally *Tally) []Case {
	if w.Controls == nil {
		return cases
	}
	free, held := w.Controls.Hold(ctx, cases, tally)
	tally.Did(DoneHalted, len(held))
	w.Actor.Defer(ctx, held, tally)
	return free
}

// Tasks stores tasks for people.
type Tasks interface {
	ReportTasks(ctx context.Context, reports []reservation.TaskReport) error
}

// Finish stores the tally's tasks and reports whether that worked. It does so even after ctx has ended, or
// nobody would learn of them.
func Finish(ctx context.Context, tasks Tasks, tally *Tally) (taken bool) {
	reports := tally.Tasks()
	if len(reports) == 0 {
		return true
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reportTimeout)
	defer cancel()
	if err := tasks.ReportTasks(ctx, reports); err != nil {
		tally.Failed(fmt.Errorf("report %d tasks: %w", len(reports), err))
		return false
	}
	return true
}

const reportTimeout = 5 * time.Second

// The workers' job names.
const (
	JobScanner     = "scanner"
	JobFencer      = "fencer"
	JobCompensator = "compensator"
	JobFirstLook   = "first-look"
)
