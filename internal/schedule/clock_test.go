package schedule

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// The clock starts at midnight and is stepped at 00:30:30.5. Then an hour passes.
func TestJobsGoOnAfterAStepOfTheWallClock(t *testing.T) {
	for _, tt := range []struct {
		name, schedule string
		step           time.Duration
		runs           int64
		next           string
	}{
		{"pause, back", "@every 1m", -8 * time.Hour, 60, "17:31:00"},
		{"pause, forward", "@every 1m", 8 * time.Hour, 60, "09:31:00"},
		{"each minute, back", "0 * * * * *", -8 * time.Hour, 60, "17:31:00"},
		{"each minute, forward", "0 * * * * *", 8 * time.Hour, 61, "09:31:00"},
		{"daily, back to before its time", "0 0 17 * * *", -8 * time.Hour, 1, "17:00:00"},
		{"daily, back and away from its time", "0 0 1 * * *", -8 * time.Hour, 0, "01:00:00"},
		{"daily, forward over its time", "0 0 3 * * *", 8 * time.Hour, 1, "03:00:00"},
		{"never", "0 0 0 30 2 *", -8 * time.Hour, 0, "00:00:00"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var step, runs atomic.Int64
				s := New(Options{Logger: quiet()})
				s.wall = func() time.Time { return time.Now().Add(time.Duration(step.Load())).Round(0) }
				add(t, s, Job{Name: "job", Schedule: tt.schedule, Run: func(context.Context) (Result, error) {
					runs.Add(1)
					return nil, nil
				}})
				start(t, s)
				defer stop(t, s)
				time.Sleep(30*time.Minute + 30500*time.Millisecond)
				step.Store(int64(tt.step))
				runs.Store(0)
				time.Sleep(time.Hour)
				if next := s.Jobs()[0].Next.Format(time.TimeOnly); runs.Load() != tt.runs || next != tt.next {
					t.Errorf("%d runs, the next at %s; want %d and %s", runs.Load(), next, tt.runs, tt.next)
				}
				if err := s.Stalled(); err != nil {
					t.Error(err)
				}
			})
		})
	}
}
