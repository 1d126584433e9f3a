package worker_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/schedule"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

type listed struct {
	worker.Scopes
	workable worker.Workable
}

func (l listed) Due(ctx context.Context, _ reservation.Index) (worker.Workable, error) {
	return l.Workable(ctx)
}

func (l listed) Workable(context.Context) (worker.Workable, error) { return l.workable, nil }

func TestARunIsDonePartialOrFailed(t *testing.T) {
	all := scopes(14)
	sound, lost := all[:1], all[2:]
	hung := map[reservation.Scope]error{all[1]: context.DeadlineExceeded}
	for name, tt := range map[string]struct {
		workable worker.Workable
		outcome  schedule.Outcome
		skipped  int
	}{
		"sound":         {worker.Workable{Scopes: sound}, schedule.Succeeded, 0},
		"lost":          {worker.Workable{Scopes: sound, Missing: lost}, schedule.Partial, 12},
		"hung":          {worker.Workable{Scopes: all[:2], Unanswered: hung}, schedule.Failed, 0},
		"lost and hung": {worker.Workable{Scopes: all[:2], Missing: lost, Unanswered: hung}, schedule.Failed, 0},
		"hung but held": {worker.Workable{Scopes: sound, Held: all[1:2], Unanswered: hung}, schedule.Succeeded, 0},
	} {
		s := schedule.New(schedule.Options{})
		err := s.Add(schedule.Job{Name: "job", Schedule: "@daily", Limit: time.Hour, Run: func(ctx context.Context) (schedule.Result, error) {
			tally := worker.NewTally()
			if worked, err := worker.ListScopes(ctx, listed{workable: tt.workable}, reservation.SendPending, tally); err != nil || !slices.Equal(worked, sound) {
				t.Errorf("%s: works on %v, %v; want the sound scope alone", name, worked, err)
			}
			return nil, tally.Err()
		}})
		if err != nil {
			t.Fatal(err)
		}
		run, err := s.Run(t.Context(), "job")
		if run.Outcome != tt.outcome || run.Items[schedule.ItemSkippedScopes] != tt.skipped || (err != nil) != (tt.outcome == schedule.Failed) {
			t.Errorf("%s: %s, %v, %v; want %s with %d scopes skipped", name, run.Outcome, run.Items, err, tt.outcome, tt.skipped)
		}
	}
}
