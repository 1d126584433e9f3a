package pass

import (
	"context"
	"fmt"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// Worker is what every worker has in common: whose due members it decides, by
// which claims and policy, how it acts, and how far one pass goes.
type Worker struct {
	Actor  *Actor
	Claims Claims
	Pager  Pager
	Scopes Scopes
	Tasks  Tasks
	Policy func() reservation.Policy
	Limits Limits

	walk Walk
}

// Through is one pass: it goes once through the due members of the index, within
// the limits, gives each round of pages to handle, and reports the tasks of
// its tally. Its error joins what went wrong; the tally counts what was done
// all the same.
func (w *Worker) Through(ctx context.Context, index reservation.Index,
	handle func(ctx context.Context, pages []reservation.Page, tally *Tally),
) (*Tally, error) {
	tally := NewTally()
	scopes, err := ListScopes(ctx, w.Scopes, tally)
	if err != nil {
		return tally, err
	}
	w.walk.Index, w.walk.Held = index, w.Scopes.Held
	w.walk.Each(ctx, w.Pager, scopes, w.Limits, tally, func(ctx context.Context, pages []reservation.Page) {
		handle(ctx, pages, tally)
	})
	Finish(ctx, w.Tasks, tally)
	return tally, tally.Err()
}

// Tasks takes what a person is asked for.
type Tasks interface {
	ReportTasks(ctx context.Context, reports []reservation.TaskReport) error
}

// Finish reports the tally's tasks. It is given time even when the pass has
// none left, since a task that is lost is a person not asked. What could not be
// reported is an error of the tally, and taken is false.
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
