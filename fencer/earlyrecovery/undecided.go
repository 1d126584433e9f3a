package earlyrecovery

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// undecided joins the listed ids and the new answers by reservation id, so an answer need not name its bucket. It is safe for concurrent use.
type undecided struct {
	mu      sync.Mutex
	members map[string]*member
	answers map[string]*answer
	listing int // counts the listings
	places  int // counts the members that were ever listed

	answeredAt map[string]time.Time                // by activity: when a new answer was last seen
	orderedAt  map[reservation.VersionID]time.Time // when a member's order was last seen, if within [answerPatience]
}

// A member is a reservation that was in reservation_expiry.
type member struct {
	reservation.Ref
	retry // of the search for its message

	listedAt time.Time // when it was first listed
	listedMS int64     // the same on Redis's clock
	listing  int       // the last one that had it
	searched bool      // its message needs no further search

	place     int  // in the order of the first listing, which within a bucket is the order of the purchases
	overtaken bool // a later member of its bucket has an answer
}

// An answer is an ORDER or REJECTED claim that Redis may not show yet.
type answer struct {
	retry

	outcome reservation.Outcome
	dueAt   time.Time // when it was seen, or the later time from which it may be recorded
}

// retry spaces the attempts at one reservation.
type retry struct {
	notBefore time.Time
	backoff   time.Duration
}

const (
	firstBackoff = 250 * time.Millisecond
	maxBackoff   = 30 * time.Second
)

// attempt schedules the next attempt in advance, so that no failure needs handling.
func (r *retry) attempt() {
	r.backoff = min(cmp.Or(2*r.backoff, firstBackoff), maxBackoff)
	r.notBefore = time.Now().Add(r.backoff)
}

func (u *undecided) count() int {
	u.mu.Lock()
	defer u.mu.Unlock()

	return len(u.members)
}

func (u *undecided) reset() {
	u.mu.Lock()
	defer u.mu.Unlock()

	u.members = nil
	u.answers = nil
	u.answeredAt = nil
	u.orderedAt = nil
}

// update adds new answers, and a listing that was made after they were read. It returns the SKUs with a new order.
func (u *undecided) update(found listing, answers []worker.Answer) (ordered map[sku]bool) {
	u.mu.Lock()
	defer u.mu.Unlock()

	if u.members == nil {
		u.members = map[string]*member{}
		u.answers = map[string]*answer{}
		u.answeredAt = map[string]time.Time{}
		u.orderedAt = map[reservation.VersionID]time.Time{}
	}

	now := time.Now()
	u.listing++

	for _, ref := range found.refs {
		if u.members[ref.ID] == nil {
			u.places++
			u.members[ref.ID] = &member{Ref: ref, listedAt: now, listedMS: found.nowMS[ref.Scope], place: u.places}
		}

		if m := u.members[ref.ID]; m.Ref == ref {
			m.listing = u.listing
		}
	}

	ordered = map[sku]bool{}

	for _, a := range answers {
		u.answers[a.ID] = &answer{outcome: a.Outcome, dueAt: now}

		of := sku{a.ActivityID, a.SKUID}
		if m := u.members[a.ID]; m != nil {
			of = skuOf(m.Scope)
			m.searched = true

			if a.Outcome == reservation.OutcomeOrder {
				u.orderedAt[m.Scope.VersionID()] = now
			}
		}

		u.answeredAt[of.activityID] = now
		if a.Outcome == reservation.OutcomeOrder {
			ordered[of] = true
		}
	}

	u.markOvertaken(answers)
	u.prune(found, now)

	return ordered
}

func (u *undecided) markOvertaken(answers []worker.Answer) {
	lastAnswered := map[reservation.Scope]int{}

	for _, a := range answers {
		if m := u.members[a.ID]; m != nil {
			lastAnswered[m.Scope] = max(lastAnswered[m.Scope], m.place)
		}
	}

	if len(lastAnswered) == 0 {
		return
	}

	for _, m := range u.members {
		m.overtaken = m.overtaken || m.place < lastAnswered[m.Scope]
	}
}

func (u *undecided) prune(found listing, now time.Time) {
	if found.full {
		maps.DeleteFunc(u.members, func(_ string, m *member) bool { return m.listing != u.listing && !found.unread[m.Scope] })
	}

	knowsAll := found.full && len(found.unread) == 0

	maps.DeleteFunc(u.answers, func(id string, a *answer) bool {
		return now.Sub(a.dueAt) > claimWindow || (knowsAll && u.members[id] == nil)
	})
	maps.DeleteFunc(u.answeredAt, func(_ string, at time.Time) bool { return now.Sub(at) > maxBacklogAge })
	maps.DeleteFunc(u.orderedAt, func(_ reservation.VersionID, at time.Time) bool { return now.Sub(at) >= answerPatience })
}

// finish stops following reservations.
func (u *undecided) finish(refs []reservation.Ref) {
	u.mu.Lock()
	defer u.mu.Unlock()

	for _, ref := range refs {
		delete(u.members, ref.ID)
		delete(u.answers, ref.ID)
	}
}

// dueAnswered returns the reservations with such an answer that are due for an attempt, oldest first.
func (u *undecided) dueAnswered(outcome reservation.Outcome, except map[sku]bool) []reservation.Ref {
	u.mu.Lock()
	defer u.mu.Unlock()

	var due []*member

	now := time.Now()

	for id, a := range u.answers {
		m := u.members[id]
		if m != nil && a.outcome == outcome && !now.Before(a.notBefore) && !except[skuOf(m.Scope)] {
			due = append(due, m)
		}
	}

	return oldestFirst(due)
}

func oldestFirst(members []*member) []reservation.Ref {
	slices.SortFunc(members, func(a, b *member) int { return cmp.Or(a.listedAt.Compare(b.listedAt), cmp.Compare(a.ID, b.ID)) })

	refs := make([]reservation.Ref, len(members))
	for i, m := range members {
		refs[i] = m.Ref
	}

	return refs
}

// newestUnanswered returns when each SKU's newest reservation without an answer was listed, on Redis's clock.
func (u *undecided) newestUnanswered() map[sku]int64 {
	u.mu.Lock()
	defer u.mu.Unlock()

	newestMS := map[sku]int64{}

	for id, m := range u.members {
		if of := skuOf(m.Scope); u.answers[id] == nil {
			newestMS[of] = max(newestMS[of], m.listedMS)
		}
	}

	return newestMS
}

// unansweredRefs are reservations without an answer, and when the oldest of them was listed.
type unansweredRefs struct {
	refs  []reservation.Ref
	since time.Time
}

// stalledVersions returns the reservations that have had no answer for minAge after they were first listed. It leaves out
// the versions that have just got an order: their buyers only wait in a backlog.
func (u *undecided) stalledVersions(minAge time.Duration) map[reservation.VersionID]*unansweredRefs {
	u.mu.Lock()
	defer u.mu.Unlock()

	now := time.Now()
	all := map[reservation.VersionID]*unansweredRefs{}

	for id, m := range u.members {
		version := m.Scope.VersionID()
		if _, selling := u.orderedAt[version]; selling || u.answers[id] != nil || now.Sub(m.listedAt) < minAge {
			continue
		}

		of := all[version]
		if of == nil {
			of = &unansweredRefs{since: m.listedAt}
			all[version] = of
		}

		of.refs = append(of.refs, m.Ref)
		if m.listedAt.Before(of.since) {
			of.since = m.listedAt
		}
	}

	return all
}

// waiting describes the buyers without an answer, of an activity or a consumer group.
type waiting struct {
	buyers     int
	overtaken  int  // those of the buyers whom a later one has overtaken
	anyDue     bool // a message is due for a search
	answeredAt time.Time
}

func (m *member) dueForSearch(now time.Time, minAge time.Duration) bool {
	return !m.searched && now.Sub(m.listedAt) >= minAge && !now.Before(m.notBefore)
}

// unanswered sums up each activity. A message is due from minAge after its reservation was first listed.
func (u *undecided) unanswered(minAge time.Duration) map[string]*waiting {
	u.mu.Lock()
	defer u.mu.Unlock()

	now := time.Now()
	all := map[string]*waiting{}

	for activity, at := range u.answeredAt {
		all[activity] = &waiting{answeredAt: at}
	}

	for id, m := range u.members {
		if u.answers[id] != nil {
			continue
		}

		w := all[m.Scope.ActivityID]
		if w == nil {
			w = &waiting{}
			all[m.Scope.ActivityID] = w
		}

		w.buyers++
		w.anyDue = w.anyDue || m.dueForSearch(now, minAge)

		if m.overtaken {
			w.overtaken++
		}
	}

	return all
}

// dueUnanswered returns the reservations that are due for a search, and that their activity's consumer has passed,
// oldest first. An activity without an entry has none.
func (u *undecided) dueUnanswered(minAge time.Duration, passed map[string]progress) []reservation.Ref {
	u.mu.Lock()
	defer u.mu.Unlock()

	var due []*member

	now := time.Now()

	for _, m := range u.members {
		if passed[m.Scope.ActivityID].covers(m) && m.dueForSearch(now, minAge) {
			due = append(due, m)
		}
	}

	return oldestFirst(due)
}

// attemptAnswers counts an attempt to record each reservation's answer.
func (u *undecided) attemptAnswers(refs []reservation.Ref) {
	u.mu.Lock()
	defer u.mu.Unlock()

	for _, ref := range refs {
		if a := u.answers[ref.ID]; a != nil {
			a.attempt()
		}
	}
}

// answerIn sets the wait before the next attempt to record an answer.
func (u *undecided) answerIn(id string, wait time.Duration) {
	u.mu.Lock()
	defer u.mu.Unlock()

	if a := u.answers[id]; a != nil {
		a.dueAt = time.Now().Add(wait)
		a.retry = retry{notBefore: a.dueAt}
	}
}

// attemptSearches counts an attempt to find each reservation's message.
func (u *undecided) attemptSearches(refs []reservation.Ref) {
	u.mu.Lock()
	defer u.mu.Unlock()

	for _, ref := range refs {
		if m := u.members[ref.ID]; m != nil {
			m.attempt()
		}
	}
}

// searchIn sets the wait before the next search for a message.
func (u *undecided) searchIn(id string, wait time.Duration) {
	u.mu.Lock()
	defer u.mu.Unlock()

	if m := u.members[id]; m != nil {
		m.retry = retry{notBefore: time.Now().Add(wait)}
	}
}

// endSearch notes that the hints will not resend a message.
func (u *undecided) endSearch(id string) {
	u.mu.Lock()
	defer u.mu.Unlock()

	if m := u.members[id]; m != nil {
		m.searched = true
	}
}
