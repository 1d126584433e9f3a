package daemon

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/schedule"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/scanner"
)

// smooth is since when a worker's passes have gone through everything that was
// due, with leave to act and with RocketMQ taking every message, and since when
// each scope is worked on.
type smooth struct {
	mu     sync.Mutex
	since  map[string]time.Time // by job; none: the last pass did not
	scopes map[reservation.Scope]time.Time
}

// begin forgets everything: another process may have worked since, or none.
func (s *smooth) begin() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.since, s.scopes = map[string]time.Time{}, map[reservation.Scope]time.Time{}
}

func (s *smooth) note(job string, began time.Time, went bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, known := s.since[job]; !went {
		delete(s.since, job)
	} else if !known && s.since != nil {
		s.since[job] = began
	}
}

// JobStarted is part of [schedule.Recorder].
func (s *smooth) JobStarted(schedule.Run) {}

// JobFinished is part of [schedule.Recorder].
func (s *smooth) JobFinished(schedule.Run) {}

// JobSkipped is part of [schedule.Recorder]: while a job is paused, nobody looks.
func (s *smooth) JobSkipped(job string, reason error) {
	if !errors.Is(reason, schedule.ErrAlreadyRunning) {
		s.note(job, time.Time{}, false)
	}
}

// lasted are the scopes of which that holds for so long, for each of the jobs.
func (s *smooth) lasted(d time.Duration, worked []reservation.Scope, jobs ...string) map[string]bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.scopes, func(scope reservation.Scope, _ time.Time) bool { return !slices.Contains(worked, scope) })
	lasted := map[string]bool{}
	for _, scope := range worked {
		since, known := s.scopes[scope]
		if !known && s.scopes != nil {
			s.scopes[scope] = time.Now()
		}
		if known && time.Since(since) >= d {
			lasted[scope.Tag()] = true
		}
	}
	for _, job := range jobs {
		if since, known := s.since[job]; !known || time.Since(since) < d {
			return nil
		}
	}
	return lasted
}

// endOvercome ends the tasks of outages that are over. Each reservation behind such
// a task is looked at again after backoff_max or recheck at the latest, which reports the task
// again: one that is not, for twice as long, stands for nothing. Only the scopes
// that are worked on count, for in others nobody looks.
func (d *Daemon) endOvercome(ctx context.Context, worked []reservation.Scope) error {
	policy := d.policies.Load()
	quiet := 2 * max(policy.BackoffMax, policy.Recheck)
	lasted := d.smooth.lasted(quiet, worked, JobScanner, JobFencer)
	if len(lasted) == 0 {
		return nil
	}
	tasks, err := d.Postgres.Tasks(ctx, pgstore.TaskFilter{
		States: []pgstore.TaskState{pgstore.TaskOpen}, Kinds: []string{scanner.TaskSendBlocked, reservation.TaskEvidenceStuck},
	})
	if err != nil {
		return err
	}
	reason := fmt.Sprintf("over: for %s all that was due was looked at, and none of it waits for that", quiet)
	var errs []error
	for _, t := range tasks {
		if time.Since(t.LastSeenAt) < quiet || !lasted[t.Scope] {
			continue
		}
		err := d.Postgres.ResolveTask(ctx, t.ID, actor, reason)
		if _, decided := errors.AsType[*pgstore.TaskDecidedError](err); !decided { // else somebody was faster
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// wentThrough says whether a pass left nothing that was due, and RocketMQ took all
// that it sent.
func wentThrough(tally *pass.Tally, err error) bool {
	_, skipped := errors.AsType[*pass.SkippedError](err)
	return (err == nil || skipped) && !tally.HasFailed() && tally.Complete && tally.Done[pass.DoneSendBlocked] == 0
}
