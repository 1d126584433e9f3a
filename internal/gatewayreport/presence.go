package gatewayreport

import (
	"cmp"
	"slices"
	"time"
)

const (
	// steadyAfter is how long a process must stay up to count as running.
	steadyAfter = 10 * time.Second
	// busyFrom is one served call per second of the [latestPeriod]. So many buyers do not all leave at the same moment.
	busyFrom = int64(latestPeriod / time.Second)
)

// Absence reports whether a cause means that no instance is there to take buyers' calls.
func Absence(cause string) bool {
	return cause == CauseNotReporting || cause == CauseRestarting || cause == CauseInstanceLost
}

// Server is the instance that has served the most recent buyer.
type Server struct {
	Name   string    `json:"name"`
	SeenAt time.Time `json:"seen_at"`         // its last report
	Busy   bool      `json:"busy"`            // at that time
	Peers  []string  `json:"peers,omitempty"` // the instances that ran beside it, and so do not replace it
}

// uptime is that of the last report.
func (s Stored) uptime() time.Duration { return s.SentAt.Sub(s.StartedAt).Abs() }

// sinceServing is how long ago the process last served a buyer. It is at least [Window] if that was longer ago, or never.
func (i Instance) sinceServing() time.Duration {
	if i.ServedAt.IsZero() {
		return Window
	}

	return i.age + min(i.SentAt.Sub(i.ServedAt).Abs(), Window)
}

func (f Fleet) where(keep func(Instance) bool) []Instance {
	return slices.DeleteFunc(slices.Clone(f.processes), func(i Instance) bool { return !keep(i) })
}

func (f Fleet) steady() []Instance {
	return f.where(func(i Instance) bool { return i.State == Reporting && i.uptime() >= steadyAfter })
}

// findDown looks for a fleet without a steady process. Between two restarts nothing reports, so both causes share one
// timer, and an open task keeps its cause.
func (w *Watch) findDown(f Fleet, open map[string]bool) []sighting {
	if len(f.steady()) > 0 || !w.ExpectsReports() {
		return nil
	}

	down := sighting{Cause: CauseNotReporting, timer: CauseNotReporting}
	shortLived := f.where(func(i Instance) bool { return i.State != Reporting && i.uptime() < steadyAfter })
	if open[CauseRestarting] || (len(shortLived) > 0 && !open[CauseNotReporting]) {
		down.Cause = CauseRestarting
	}

	down.lull = f.Reporting() > 0 && len(shortLived) == 0 // a first restart may well succeed

	return []sighting{down}
}

// findLost looks for an instance that has left its buyers to instances that get no calls.
func (w *Watch) findLost(now time.Time, f Fleet) []sighting {
	w.followBuyers(now, f)

	last := w.LastServer
	if last == nil || len(f.steady()) == 0 || !last.SeenAt.After(w.ExcusedAt) || f.standsIn(now, *last) {
		return nil
	}

	return []sighting{{Problem: Problem{CauseInstanceLost, last.Name}, timer: CauseInstanceLost}}
}

// followBuyers updates the last server. A missing one is remembered for longer than its report.
func (w *Watch) followBuyers(now time.Time, f Fleet) {
	servers := f.where(func(i Instance) bool { return i.sinceServing() < Window })
	if len(servers) == 0 {
		if w.LastServer != nil && f.standsIn(now, *w.LastServer) {
			w.LastServer = nil
		}

		return
	}

	last := slices.MinFunc(servers, func(a, b Instance) int { return cmp.Compare(a.sinceServing(), b.sinceServing()) })
	w.LastServer = &Server{Name: last.Name, SeenAt: now.Add(-last.age), Busy: last.Latest.served() >= busyFrom}

	shared := false
	for _, peer := range f.where(func(i Instance) bool { return i.Name != last.Name && i.uptime() >= last.age-i.age }) {
		w.LastServer.Peers = append(w.LastServer.Peers, peer.Name)
		shared = shared || peer.sinceServing() < min(last.age+latestPeriod, Window)
	}

	// An orderly shutdown is routine, unless it has cut off a stream of buyers that reached no other instance.
	if last.Stopped && (shared || !w.LastServer.Busy) {
		w.Excuse(now)
	}
}

// standsIn reports whether the server is running, or others have taken its place. A replacement may have another
// name. That of a busy server must show that it gets the calls, unless the whole fleet is new.
func (f Fleet) standsIn(now time.Time, server Server) bool {
	steady := f.steady()
	newer := 0

	for _, process := range steady {
		if process.Name == server.Name || process.Latest.served() > 0 {
			return true
		}

		if process.uptime() < now.Sub(server.SeenAt)-process.age && !slices.Contains(server.Peers, process.Name) {
			newer++
		}
	}

	return newer > 0 && (!server.Busy || newer == len(steady))
}
