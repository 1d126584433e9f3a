package notify

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/health/status"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/worker"
)

// A consumer group without members is one incident, whatever the status has called it, and even if it ended before
// anybody was notified. It lasts from when the group emptied until its buyers were served, in each of their activities.

// harmfulAbsence is how long a buyer must wait for a group's members before that is an incident. A restart takes less.
// An absence of [worker.LongWait] is one as soon as any buyer has waited.
const harmfulAbsence = 15 * time.Second

// absence is a time in which the consumer group of a route had no members.
type absence struct {
	route int
	group string

	emptiedAt   time.Time
	neededSince time.Time // see [status.GroupReading]
	backAt      time.Time // zero while it lasts
	hadBacklog  bool
	pollsOver   int

	episodes []*episode // what the polls have found of it, by activity
}

// start leaves out the time in which no sale needed the group.
func (a *absence) start() time.Time {
	if a.neededSince.After(a.emptiedAt) {
		return a.neededSince
	}

	return a.emptiedAt
}

// groupTrack follows the readings of one route.
type groupTrack struct {
	hadMembers bool
	// unlistedAt is the first reading that no longer listed them. For some seconds after its last commit, a group
	// counts as working nevertheless.
	unlistedAt time.Time
	unreadAt   time.Time // members need a while to find a broker that has restarted
	last       *absence
}

// absences follows the groups of all routes. The zero value is ready to use.
type absences struct {
	tracks []groupTrack
	open   []*absence // not yet handed over for their final count
}

func (all *absences) observe(readings []status.GroupReading, now time.Time) {
	if len(all.tracks) < len(readings) {
		all.tracks = make([]groupTrack, len(readings))
	}

	for route, g := range readings {
		t := &all.tracks[route]

		switch {
		case g.Unread != "" && !g.Absent:
			t.unreadAt = now
			t.unlistedAt = time.Time{}
		case g.ReadAt.IsZero():
		case g.Online == 0 && g.Lag == 0 && g.NeededSince.IsZero(): // a later sale gets an incident of its own
			t.endAbsence(g.ReadAt)
		case g.Online == 0:
			all.noteEmpty(t, route, g, now)
		default:
			t.noteWorking(g)
		}
	}
}

func (t *groupTrack) endAbsence(at time.Time) {
	if a := t.last; a != nil && a.backAt.IsZero() {
		a.backAt = at
	}
}

func (t *groupTrack) noteWorking(g status.GroupReading) {
	t.endAbsence(g.ReadAt)

	switch {
	case g.Online > 0:
		t.hadMembers = true
		t.unlistedAt = time.Time{}
	case t.unlistedAt.IsZero():
		t.unlistedAt = g.ReadAt
	case g.ReadAt.Sub(t.unlistedAt) > worker.LongWait: // it consumes by a way that the brokers do not list
		t.hadMembers = false
	}
}

func (all *absences) noteEmpty(t *groupTrack, route int, g status.GroupReading, now time.Time) {
	a := t.last
	continues := slices.Contains(all.open, a) && (a.backAt.IsZero() || len(a.episodes) > 0)

	if !continues {
		emptiedAt := t.emptiedAt(g)
		if emptiedAt.IsZero() || now.Sub(t.unreadAt) < worker.LongWait {
			return
		}

		a = &absence{route: route, group: g.Name, emptiedAt: emptiedAt}
		t.last = a
		all.open = append(all.open, a)
	}

	t.unlistedAt = time.Time{}
	a.backAt = time.Time{}
	a.pollsOver = 0
	a.hadBacklog = a.hadBacklog || g.Lag > 0
	a.neededSince = cmp.Or(a.neededSince, g.NeededSince)
}

// emptiedAt is zero for an idle group whose members were never listed, because that one may be working.
func (t *groupTrack) emptiedAt(g status.GroupReading) time.Time {
	switch {
	case t.hadMembers:
		return cmp.Or(t.unlistedAt, g.ReadAt)
	case !g.Membership.EmptySince.IsZero(): // an earlier leader has seen them leave
		return g.Membership.EmptySince
	case g.Lag > 0:
		return g.ReadAt
	default:
		return time.Time{}
	}
}

// explaining returns the absence that the waiting buyers of a route belong to, or nil. That includes the backlog that it
// has left behind.
func (all *absences) explaining(route int) *absence {
	if route >= len(all.tracks) || !slices.Contains(all.open, all.tracks[route].last) {
		return nil
	}

	a := all.tracks[route].last
	wasRestart := !a.backAt.IsZero() && a.backAt.Sub(a.emptiedAt) < harmfulAbsence && len(a.episodes) == 0
	if wasRestart {
		return nil
	}

	return a
}

// takeEnded removes the absences that have been over for as long as an episode must be. It returns those that may
// have kept buyers waiting.
func (all *absences) takeEnded() (over []*absence) {
	all.open = slices.DeleteFunc(all.open, func(a *absence) bool {
		if a.backAt.IsZero() {
			return false
		}

		a.pollsOver++
		if a.pollsOver < pollsToResolve || slices.ContainsFunc(a.episodes, func(e *episode) bool { return e.misses < pollsToResolve }) {
			return false
		}

		lasted := a.backAt.Sub(a.emptiedAt)
		isLong := lasted >= worker.LongWait && !a.neededSince.IsZero()
		if len(a.episodes) > 0 || isLong || (a.hadBacklog && lasted >= harmfulAbsence-worker.WalkEvery) {
			over = append(over, a)
		}

		return true
	})

	return over
}

// incidents returns the absence as each activity's timeline shows it: with that activity's buyers, and with one start and end.
func (a *absence) incidents(waits []status.EndedWait, routeOf func(activityID string) int) (all []pgstore.Incident) {
	whole := episode{Problem: pgstore.ConsumerAbsent, StartedAt: a.start(), Ended: true}
	byActivity := map[string]episode{}
	notified := false

	for _, e := range a.episodes {
		whole.cover(e.StartedAt, e.SeenAt)
		byActivity[e.ActivityID] = *e
		notified = notified || e.fired
	}

	held := a.heldUp(waits, routeOf)
	if !notified && !a.harms(held) {
		return nil
	}

	heldByActivity := map[string][]status.EndedWait{}
	for _, w := range held {
		whole.cover(w.From, w.Until)
		heldByActivity[w.ActivityID] = append(heldByActivity[w.ActivityID], w)
		if _, known := byActivity[w.ActivityID]; !known {
			byActivity[w.ActivityID] = episode{Problem: whole.Problem, ActivityID: w.ActivityID, Ended: true}
		}
	}

	for _, id := range slices.Sorted(maps.Keys(byActivity)) {
		e := byActivity[id]
		e.StartedAt = whole.StartedAt
		e.SeenAt = whole.SeenAt
		e.worst.title = status.NoConsumer(a.group)
		e.worst.withoutTask = 1
		all = append(all, e.withWaits(heldByActivity[id]))
	}

	return all
}

// heldUp returns the waits of the buyers who came before the group's first answer, however briefly the last of them
// waited. It adds the noticeable waits of those who queued up behind them.
func (a *absence) heldUp(waits []status.EndedWait, routeOf func(activityID string) int) []status.EndedWait {
	waits = slices.DeleteFunc(slices.Clone(waits), func(w status.EndedWait) bool {
		return !w.Until.After(a.emptiedAt) || routeOf(w.ActivityID) != a.route
	})

	var resumedAt, servedAt time.Time
	for _, w := range waits {
		if isNoticeable(w) && w.From.Before(a.backAt) && (resumedAt.IsZero() || w.Until.Before(resumedAt)) {
			resumedAt = w.Until
		}
	}

	for _, w := range waits {
		if w.From.Before(resumedAt) && w.Until.After(servedAt) {
			servedAt = w.Until
		}
	}

	for _, e := range a.episodes {
		if e.SeenAt.After(servedAt) {
			servedAt = e.SeenAt
		}
	}

	return slices.DeleteFunc(waits, func(w status.EndedWait) bool {
		cameFirst := w.From.Before(resumedAt) && !w.Until.Before(resumedAt)
		return !cameFirst && (!isNoticeable(w) || !w.From.Before(servedAt))
	})
}

// harms reports whether the waits make an incident of an absence that has notified nobody. The time after the members'
// return does not count, since a rush has a backlog anyway.
func (a *absence) harms(held []status.EndedWait) bool {
	isLong := a.backAt.Sub(a.start()) >= worker.LongWait

	return slices.ContainsFunc(held, func(w status.EndedWait) bool {
		withoutMembers := min(w.Until.Sub(w.From), a.backAt.Sub(w.From))
		return isLong || withoutMembers >= harmfulAbsence
	})
}

// cover extends the episode so that it includes a period.
func (e *episode) cover(from, until time.Time) {
	if from.Before(e.StartedAt) {
		e.StartedAt = from
	}
	if until.After(e.SeenAt) {
		e.SeenAt = until
	}
}
