package daemon

import (
	"time"

	"github.com/seckill/reconciler/internal/config"
)

// Supervisor watches the daemon, as systemd does. Its methods must not block.
type Supervisor interface {
	// Ready says that the daemon works, or stands by for the instance that does.
	Ready(status string)
	// Status updates the status line only.
	Status(status string)
	// Stopping announces a stop that takes at most limit.
	Stopping(limit time.Duration)
}

type unsupervised struct{}

func (unsupervised) Ready(string)           {}
func (unsupervised) Status(string)          {}
func (unsupervised) Stopping(time.Duration) {}

// CloseLimit is the time that [Daemon.Close] should be given.
const CloseLimit = 5 * time.Second

// StopLimit is the longest stop: passes, journal, lease, admin server, connections and traces, in turn.
func StopLimit(c config.Config) time.Duration {
	return c.Run.StopTimeout + 2*journalLimit + releaseLimit + adminStopLimit + 2*CloseLimit
}

// Stalled returns an error for each job that makes no progress. A standby has no jobs.
func (d *Daemon) Stalled() error {
	if s := d.working.Load(); s != nil {
		return s.Stalled()
	}
	return nil
}

// NextRuns is when each job runs next. It is empty on a standby.
func (d *Daemon) NextRuns() map[string]time.Time {
	next := map[string]time.Time{}
	if s := d.working.Load(); s != nil {
		for _, job := range s.Jobs() {
			next[job.Name] = job.Next.UTC()
		}
	}
	return next
}
