package daemon

import (
	"time"

	"github.com/seckill/reconciler/internal/config"
)

// Supervisor is what started the daemon and watches it, such as systemd. Its
// methods return at once.
type Supervisor interface {
	// Ready says that the daemon works, or stands by for the instance that does.
	Ready(status string)
	// Status says what it does now; whether it is ready does not change.
	Status(status string)
	// Stopping says that it ends, which takes limit at most.
	Stopping(limit time.Duration)
}

// unsupervised is the supervisor of a daemon that none watches.
type unsupervised struct{}

func (unsupervised) Ready(string)           {}
func (unsupervised) Status(string)          {}
func (unsupervised) Stopping(time.Duration) {}

// CloseLimit is the time that [Daemon.Close] should be given.
const CloseLimit = 5 * time.Second

// StopLimit is how long a stop takes at most: the passes, the notes of them (one that
// is being made, and the rest), the lease, the HTTP server, the connections and the
// last traces, one after the other.
func StopLimit(c config.Config) time.Duration {
	return c.Run.StopTimeout + 2*journalLimit + releaseLimit + adminStopLimit + 2*CloseLimit
}

// Stalled says which jobs make no progress any more, nil while all do. An
// instance that stands by has nothing to do, and that it does in time.
func (d *Daemon) Stalled() error {
	if s := d.working.Load(); s != nil {
		return s.Stalled()
	}
	return nil
}

// NextRuns is when the jobs of this instance run next, by name; none while it
// stands by.
func (d *Daemon) NextRuns() map[string]time.Time {
	next := map[string]time.Time{}
	if s := d.working.Load(); s != nil {
		for _, job := range s.Jobs() {
			next[job.Name] = job.Next.UTC()
		}
	}
	return next
}
