package earlyrecovery

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/worker"
)

// Consumers tells how far the order consumers have got.
type Consumers interface {
	// Groups reads each pair of topic and consumer group, always in the same order.
	Groups(ctx context.Context) []worker.Group
	// GroupOf is the index of an activity's group among those.
	GroupOf(activityID string) int
}

const (
	idleReading = 30 * time.Second // how often the groups are read while nobody waits, and all sales are over
	rateWindow  = time.Minute      // over which a group's speed is measured
)

// groupWatch follows the consumer groups from one of the walk's readings to the next, to measure their speed.
type groupWatch struct {
	last    []worker.Group
	at      time.Time
	history map[int]*groupHistory
	doubted map[int]bool // set by [groupWatch.doubt] after a round, and read by [round.queued] in the next
}

type groupHistory struct {
	offsets     []offsetsAt // within rateWindow, and one before it
	stillSince  time.Time
	listedAt    time.Time // of the last reading that found members
	movedAt     time.Time // when the offsets had last moved without any
	oldestMS    int64
	oldestSince time.Time
}

type offsetsAt struct {
	passed int64
	at     time.Time
}

// refresh reads the groups, unless the last reading is younger than kept.
func (w *groupWatch) refresh(ctx context.Context, from Consumers, kept time.Duration) {
	if from == nil || time.Since(w.at) < kept {
		return
	}

	w.last = from.Groups(ctx)
	w.at = time.Now()

	history := map[int]*groupHistory{}
	for i := range w.last {
		if w.last[i].Unread != "" {
			continue
		}

		history[i] = cmp.Or(w.history[i], &groupHistory{})
		history[i].follow(&w.last[i], w.at)
	}

	w.history = history
}

// follow adds a reading, and fills in the fields of g that follow from several.
func (h *groupHistory) follow(g *worker.Group, now time.Time) {
	h.followMovement(g, now)

	h.offsets = append(h.offsets, offsetsAt{g.Passed, now})
	recent := slices.IndexFunc(h.offsets, func(o offsetsAt) bool { return now.Sub(o.at) < rateWindow })
	h.offsets = h.offsets[max(recent-1, 0):]

	if first := h.offsets[0]; g.Passed > first.passed && now.After(first.at) {
		g.PerSecond = float64(g.Passed-first.passed) / now.Sub(first.at).Seconds()
	}

	if g.Lag == 0 || g.OldestMS != h.oldestMS || h.oldestSince.IsZero() {
		h.oldestMS = g.OldestMS
		h.oldestSince = now
	}

	g.Stuck = now.Sub(h.oldestSince)
	if g.Online == 0 && now.Sub(h.movedAt) < worker.CommitsWithin { // somebody reads, by a way that the brokers do not list
		g.Online = -1
	}
}

// followMovement compares a reading with the last one.
func (h *groupHistory) followMovement(g *worker.Group, now time.Time) {
	if n := len(h.offsets); n == 0 {
		h.stillSince = now
	} else if last := h.offsets[n-1]; last.passed != g.Passed {
		h.stillSince = now

		if !last.at.Equal(h.listedAt) { // otherwise it may be the last commit of a member that has left since
			h.movedAt = now
		}
	}

	if g.Online > 0 {
		h.listedAt = now
	}

	g.Still = now.Sub(h.stillSince)
	g.Unlisted = min(now.Sub(h.listedAt), worker.LongWait)
}

// noGroup is the index of every activity's group if the walk has no [Consumers].
const noGroup = -1

// of returns an activity's group and its index.
func (w *groupWatch) of(from Consumers, activityID string) (int, worker.Group) {
	if from == nil {
		return noGroup, worker.Group{}
	}
	i := from.GroupOf(activityID)
	return i, w.last[i]
}

// doubt notes the groups in whose backlog more messages were presumed than it holds: some of them are lost or
// consumed, and only a search tells which. It reports whether a group is doubted that was not before.
func (w *groupWatch) doubt(presumed map[int]int64) (newly bool) {
	doubted := map[int]bool{}
	for i, n := range presumed {
		doubted[i] = n > w.last[i].Lag
		newly = newly || (doubted[i] && !w.doubted[i])
	}

	w.doubted = doubted

	return newly
}
