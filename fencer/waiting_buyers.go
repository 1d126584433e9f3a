package fencer

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// usualWait is how long a buyer may be without an answer before the check asks why.
const usualWait = 30 * time.Second

// CountedFrom is the age from which a reservation without an answer counts as a buyer who waits.
func CountedFrom(p reservation.Policy) time.Duration {
	return min(cmp.Or(p.FirstLook, usualWait), usualWait)
}

// Beside the causes of [worker.Wait], a message may have reached the consumer. Then its buyer does not count as waiting.
const (
	declined  = "declined"
	delivered = "delivered"
)

// buyer is what a reservation without a claim waits for.
type buyer struct {
	cause, why string
	group      int
	waited     time.Duration
	left       time.Duration // until the reservation expires
	stuck      bool          // see [reservation.Input.Stuck]
	unanswered worker.Unanswered

	// The result of a search holds until untilMS, and only while the message is not sent again.
	untilMS, attemptMS int64
	passed             int64 // the group's offsets at that search
}

func (b buyer) waits() bool { return b.cause != declined && b.cause != delivered }

func refOf(in *reservation.Input) reservation.Ref {
	return reservation.Ref{Scope: in.Member.Scope, ID: in.Member.ID}
}

func (r *round) note(in *reservation.Input, b buyer) {
	b.waited, b.stuck = time.Duration(in.NowMS-in.Member.Reservation.ReservedAtMS)*time.Millisecond, in.Stuck()
	b.left = time.Duration(in.Member.Reservation.ExpiresAtMS-in.NowMS) * time.Millisecond
	b.unanswered = worker.UnansweredOf(in)
	// The input lacks message evidence unless this round has searched for it.
	b.unanswered.Consumed = b.cause == declined
	b.unanswered.Queued = b.cause == worker.WaitQueued
	b.unanswered.Unread = b.cause == worker.WaitUnknown
	r.found[refOf(in)] = b
}

// explain tells what a buyer waits for, if that takes no search for the message.
func (r *round) explain(ctx context.Context, in *reservation.Input) (_ buyer, explained bool) {
	res := in.Member.Reservation
	if res.Status.Unsent() {
		return buyer{cause: worker.WaitUnsent}, true
	}
	before := r.buyers[refOf(in)]
	holds := in.NowMS < before.untilMS && before.attemptMS == res.LastAttemptMS()
	if holds && !before.waits() {
		return before, true
	}
	if !r.asked {
		r.groups.refresh(ctx, r.Consumers, 0)
		r.asked = true
	}
	i, g := r.groups.of(r.Consumers, in.Member.Scope.ActivityID)
	switch {
	case g.Unread != "":
		return buyer{cause: worker.WaitUnknown, why: g.Unread}, true
	case r.queued(in, i, g):
		return buyer{cause: worker.WaitQueued, group: i}, true
	case g.Opaque:
		return buyer{cause: delivered}, true
	default:
		return before, holds && (before.cause != worker.WaitQueued || i >= 0 && before.passed == g.Passed)
	}
}

// queued reports whether the group's offsets alone put the message into its backlog. Without a position, a message
// is presumed to be there if it was sent no earlier than the oldest one that waits.
func (r *round) queued(in *reservation.Input, i int, g worker.Group) bool {
	if g.Lag == 0 {
		return false
	}
	res := in.Member.Reservation
	if awaits, known := g.Awaits(res.Position); known {
		return awaits
	}
	if res.LastAttemptMS()+in.Policy.Settle.Milliseconds() < g.OldestMS {
		return false
	}
	r.presumed[i]++
	return !r.groups.doubted[i]
}

// searched tells what a buyer waits for, by fresh evidence.
func (r *round) searched(in *reservation.Input) buyer {
	res, p := in.Member.Reservation, in.Policy
	i, g := r.groups.of(r.Consumers, in.Member.Scope.ActivityID)
	b := buyer{untilMS: in.NowMS + p.Recheck.Milliseconds(), attemptMS: res.LastAttemptMS(), passed: g.Passed}
	switch in.Messages.State {
	case reservation.MessageConsumed:
		b.cause, b.untilMS = declined, math.MaxInt64
	case reservation.MessagePending:
		b.cause, b.group, b.untilMS = worker.WaitQueued, i, in.NowMS+p.BackoffMax.Milliseconds()
	case reservation.MessageDead:
		b.cause, b.untilMS = worker.WaitDead, in.NowMS+p.BackoffMax.Milliseconds()
	case reservation.MessageRetrying:
		b.cause = worker.WaitRetrying
	case reservation.MessageAbsent:
		b.cause = worker.WaitLost
	default:
		b.cause, b.why = worker.WaitUnknown, cmp.Or(in.Messages.Cause, "messages_not_read")
	}
	if dueMS := res.UpdatedAtMS + p.FirstLook.Milliseconds(); in.NowMS < dueMS && (b.cause == worker.WaitLost || in.Messages.Deleted()) {
		b.untilMS = min(b.untilMS, dueMS)
	}
	if settledMS := b.attemptMS + p.Settle.Milliseconds(); in.NowMS < settledMS { // a copy may still be on its way
		b.untilMS = min(b.untilMS, settledMS)
	}
	return b
}

// Seen is the result of a check.
type Seen struct {
	worker.Waits

	// Complete is false if more buyers may wait than were seen.
	Complete bool
	// Ended has the length of each wait that has ended since the last check.
	Ended []time.Duration
	// Unsent are the scopes with a message that the daemon may have to send. Expired are those with a reservation that
	// has expired without a claim, and Stuck those where that was more than Policy.EscalateAfter ago.
	Unsent, Expired, Stuck map[reservation.Scope]bool
	// Unreleased counts by sale the reservations that the consumer has declined, and that hold a unit beyond their expiry.
	Unreleased map[reservation.VersionID]int64
	// Unanswered lists the reservations without a claim, from the age of [CountedFrom].
	Unanswered map[reservation.Scope][]worker.Unanswered
}

// sumUp also replaces the memory. After an incomplete round, nothing is said to have ended.
func (l *FirstLook) sumUp(r *round) Seen {
	s := Seen{
		Waits:    worker.Waits{Groups: l.groups.last, Scopes: map[string]time.Duration{}},
		Complete: r.complete, Unsent: map[reservation.Scope]bool{}, Expired: map[reservation.Scope]bool{}, Stuck: map[reservation.Scope]bool{},
		Unreleased: map[reservation.VersionID]int64{}, Unanswered: map[reservation.Scope][]worker.Unanswered{},
	}
	waits := map[worker.Wait]worker.Wait{}
	for ref, b := range r.found {
		s.add(waits, ref.Scope, b)
	}
	s.Waits.Waits = slices.SortedFunc(maps.Values(waits), func(a, b worker.Wait) int {
		return cmp.Or(cmp.Compare(b.Longest, a.Longest), cmp.Compare(a.Cause, b.Cause))
	})
	for ref, b := range l.buyers {
		if now, there := r.found[ref]; r.complete && b.waits() && (!there || !now.waits()) {
			s.Ended = append(s.Ended, b.waited)
		}
	}
	if r.complete || len(r.found) > 0 {
		l.buyers = r.found
	}
	return s
}

func (s *Seen) add(waits map[worker.Wait]worker.Wait, scope reservation.Scope, b buyer) {
	s.Unanswered[scope] = append(s.Unanswered[scope], b.unanswered)
	if b.left <= 0 {
		s.Expired[scope] = true
	}
	if b.stuck {
		s.Stuck[scope] = true
	}
	switch b.cause {
	case declined:
		if s.Declined++; b.left < 0 {
			s.Unreleased[scope.VersionID()]++
		}
		return
	case delivered:
		s.Delivered++
		return
	case worker.WaitUnsent, worker.WaitLost, worker.WaitUnknown:
		s.Unsent[scope] = true
	}
	key := worker.Wait{Cause: b.cause, Why: b.why, Group: b.group, Sale: scope.VersionID()}
	w := cmp.Or(waits[key], key)
	if w.Buyers == 0 || b.left < w.Left {
		w.Left = b.left
	}
	w.Buyers, w.Longest = w.Buyers+1, max(w.Longest, b.waited)
	waits[key] = w
	s.Scopes[scope.Tag()] = max(s.Scopes[scope.Tag()], b.waited)
}

// Consumers tells how far the order consumers have got.
type Consumers interface {
	// Groups reads each pair of topic and consumer group, always in the same order.
	Groups(ctx context.Context) []worker.Group
	// GroupOf is the place of an activity's group among those.
	GroupOf(activityID string) int
}

const (
	idleReading = 30 * time.Second // how often the groups are read while nobody waits
	rateWindow  = time.Minute      // over which a group's speed is measured
	// commitsWithin is more than the time between two commits of a working consumer, which is five seconds by default.
	commitsWithin = 15 * time.Second
)

// groupWatch follows the consumer groups from one reading to the next.
type groupWatch struct {
	last    []worker.Group
	at      time.Time
	history map[int]*groupHistory
	doubted map[int]bool
}

type groupHistory struct {
	offsets     []offsetsAt // within rateWindow, and one before it
	movedAt     time.Time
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
	w.last, w.at = from.Groups(ctx), time.Now()
	history := map[int]*groupHistory{}
	for i := range w.last {
		if w.last[i].Unread != "" {
			continue
		}
		if history[i] = w.history[i]; history[i] == nil {
			history[i] = &groupHistory{}
		}
		history[i].follow(&w.last[i], w.at)
	}
	w.history = history
}

func (h *groupHistory) follow(g *worker.Group, now time.Time) {
	if n := len(h.offsets); n > 0 && h.offsets[n-1].passed != g.Passed {
		h.movedAt = now
	}
	h.offsets = append(h.offsets, offsetsAt{g.Passed, now})
	recent := slices.IndexFunc(h.offsets, func(o offsetsAt) bool { return now.Sub(o.at) < rateWindow })
	h.offsets = h.offsets[max(recent-1, 0):]
	if first := h.offsets[0]; g.Passed > first.passed && now.After(first.at) {
		g.PerSecond = float64(g.Passed-first.passed) / now.Sub(first.at).Seconds()
	}
	if g.Lag == 0 || g.OldestMS != h.oldestMS || h.oldestSince.IsZero() {
		h.oldestMS, h.oldestSince = g.OldestMS, now
	}
	g.Stuck = now.Sub(h.oldestSince)
	if g.Online == 0 && now.Sub(h.movedAt) < commitsWithin { // somebody reads, by a way that the brokers do not list
		g.Online = -1
	}
}

// of returns an activity's group and its place, or -1 if groups are not read.
func (w *groupWatch) of(from Consumers, activityID string) (int, worker.Group) {
	if from == nil {
		return -1, worker.Group{}
	}
	i := from.GroupOf(activityID)
	return i, w.last[i]
}

// doubt notes the groups in whose backlog more messages were presumed than it holds: some of them are lost or
// consumed, and only a search tells which. It reports whether there is a new such group.
func (w *groupWatch) doubt(presumed map[int]int64) (anew bool) {
	doubted := map[int]bool{}
	for i, n := range presumed {
		doubted[i] = n > w.last[i].Lag
		anew = anew || doubted[i] && !w.doubted[i]
	}
	w.doubted = doubted
	return anew
}
