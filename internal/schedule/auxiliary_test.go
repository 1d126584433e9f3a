package schedule

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestAnAuxiliaryJobRunsUnseenWhileItIsWanted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Options{
			Recorder: struct{ Recorder }{}, // any call panics
			Gate:     func(context.Context, string, bool) error { return ErrPaused },
		})
		defer s.Stop(t.Context())

		var runs atomic.Int64

		job := Job{
			Name: "part", Schedule: "@every 1s", Limit: time.Second, Auxiliary: true,
			Wanted: func() bool { return runs.Load() < 3 },
			Run: func(context.Context) (Result, error) {
				runs.Add(1)
				return nil, nil
			},
		}
		if err := s.Add(job); err != nil {
			t.Fatal(err)
		}

		if err := s.Start(); err != nil {
			t.Fatal(err)
		}

		time.Sleep(time.Minute)

		if runs.Load() != 3 || len(s.Jobs()) != 0 {
			t.Errorf("%d runs, want 3; listed: %v", runs.Load(), s.Jobs())
		}
	})
}
