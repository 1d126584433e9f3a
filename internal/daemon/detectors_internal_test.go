package daemon

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seckill/reconciler/internal/schedule"
	"github.com/seckill/reconciler/internal/taskkind"
)

func TestEveryCloserRunsInAJob(t *testing.T) {
	t.Parallel()
	jobsOf := new(Daemon).JobsOfClosers()

	orphans := taskkind.Where(func(row taskkind.Traits) bool { return row.Closer != taskkind.Operator && len(jobsOf[row.Closer]) == 0 })
	if len(orphans) > 0 {
		t.Errorf("the list of detectors lacks the closers of %v", orphans)
	}
}

type skippedError struct{}

func (skippedError) Error() string { return "a scope is damaged" }

func (skippedError) SkippedScopes() int { return 1 }

func TestADetectorFailsAlone(t *testing.T) {
	t.Parallel()
	behaviours := map[string]func(context.Context) error{
		"works":  func(context.Context) error { return nil },
		"skips":  func(context.Context) error { return skippedError{} },
		"fails":  func(context.Context) error { return errors.New("refused") },
		"panics": func(context.Context) error { panic("a bug") },
		"hangs": func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		},
	}

	for _, c := range []struct {
		job, detector string
		want          schedule.Outcome
	}{
		{"works", "works", schedule.Succeeded},
		{"works", "fails", schedule.Partial},
		{"works", "panics", schedule.Partial},
		{"works", "hangs", schedule.Partial},
		{"skips", "works", schedule.Partial},
		{"skips", "fails", schedule.Partial},
		{"fails", "works", schedule.Failed},
		{"fails", "fails", schedule.Failed},
		{"panics", "works", schedule.Panicked},
	} {
		synctest.Test(t, func(t *testing.T) {
			var finished []string
			finishing := func(name string) func(context.Context) error {
				return func(ctx context.Context) error {
					if ctx.Err() == nil {
						finished = append(finished, name)
					}
					return ctx.Err()
				}
			}

			work := withDetectors([]detector{
				{name: "first", jobs: []string{JobImpact}, limit: time.Second, review: behaviours[c.detector]},
				{name: "second", jobs: []string{JobImpact}, limit: time.Second, review: finishing("second")},
				{name: "elsewhere", jobs: []string{JobProbe}, limit: time.Second, review: finishing("elsewhere")},
			}, JobImpact, func(ctx context.Context) (schedule.Result, error) { return nil, behaviours[c.job](ctx) })

			scheduler := schedule.New(schedule.Options{Logger: slog.New(slog.DiscardHandler)})
			if err := scheduler.Add(schedule.Job{Name: JobImpact, Schedule: "@every 1h", Limit: time.Minute, Run: work}); err != nil {
				t.Fatal(err)
			}

			run, _ := scheduler.Run(t.Context(), JobImpact)
			named := run.Err != nil && strings.Contains(run.Err.Error(), "detector first: ")
			if run.Outcome != c.want || named != (c.detector != "works") || !slices.Equal(finished, []string{"second"}) {
				t.Errorf("%+v: outcome %s, error %v, finished %v", c, run.Outcome, run.Err, finished)
			}
		})
	}
}
