package schedule

import (
	"errors"
	"fmt"
	"time"
)

// stallSlack allows for a machine that is overloaded or was suspended.
const stallSlack = 30 * time.Second

// Stalled returns an error for each job that runs far beyond its time limit, or is overdue and was not
// started. Only a defect causes that, so the process should be restarted. A job that fails or is paused is
// not stalled: a restart would not help it.
func (s *Scheduler) Stalled() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.started || s.stopped {
		return nil
	}
	now := time.Now()
	var errs []error
	for _, e := range s.jobs {
		if late := now.Sub(e.began) - e.job.Limit; e.busy && late > max(e.job.Limit, stallSlack) {
			errs = append(errs, fmt.Errorf("job %s: still running %s after its time limit of %s", e.job.Name, late.Round(time.Second), e.job.Limit))
		}
		if due := e.due.Load(); due != nil && now.Sub(*due) > stallSlack {
			errs = append(errs, fmt.Errorf("job %s: not started, although it has been due for %s", e.job.Name, now.Sub(*due).Round(time.Second)))
		}
	}
	return errors.Join(errs...)
}
