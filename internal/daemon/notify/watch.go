package notify

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/inspect"
)

// Times, counted in polls of the status summary. A poll takes place every five seconds, by default.
const (
	pollsToBegin = 3   // a pause for a roll, or a quick failover, is shorter
	pollsToDoubt = 24  // for a harm that merely cannot be ruled out
	pollsToEnd   = 12  // without the trouble
	pollsToKeep  = 120 // a trouble that returns within so many is one that flaps, and ends more slowly
)

// badKey is the key of the trouble that the status summary is bad, whatever makes it so.
const badKey = "bad"

// reading is one look at the status summary.
type reading struct {
	StatusSummary inspect.StatusSummary
	troubles      []inspect.Trouble
}

// record is what the watch knows of one trouble.
type record struct {
	inspect.Trouble

	met    time.Time // when the first of the polls that are counted in seen took place
	since  time.Time // when it was found to last; zero while it does not count
	told   bool      // it counts, or has counted
	seen   int       // looks that found it, since it last was over
	missed int       // looks since the last that found it
	calm   int       // so many missed looks end it

	extent     extent // only the watch may use it
	escalation int    // how often it was reported again for having spread
}

// situation is what operators should know.
type situation struct {
	level     string
	troubles  []record // those that count, by key
	summary   inspect.StatusSummary
	faultless bool      // the status summary shows no trouble other than reminders
	changedAt time.Time // when a trouble last began or ended
}

func (s situation) find(key string) (_ record, found bool) {
	i, found := slices.BinarySearchFunc(s.troubles, key, func(r record, key string) int { return cmp.Compare(r.Key, key) })
	if !found {
		return record{}, false
	}
	return s.troubles[i], true
}

// watch turns readings into a situation that does not flap.
type watch struct {
	every   time.Duration // the pause between two polls
	records map[string]*record
	now     situation
	quiet   int // polls since a trouble last began or escalated
	pause   int // polls between that and the next escalation
}

// poll takes in a reading. Unless onDuty, it only follows the known troubles to their end.
func (w *watch) poll(r reading, onDuty bool) situation {
	found := map[string]inspect.Trouble{}
	for _, t := range r.troubles {
		found[t.Key] = t
	}
	if r.StatusSummary.Level == inspect.Bad && slices.ContainsFunc(r.troubles, func(t inspect.Trouble) bool { return !t.Doubt && !t.Reminder }) {
		found[badKey] = inspect.Trouble{Key: badKey}
	}
	ended := w.miss(r, found)
	began := w.meet(found, onDuty)
	if onDuty && w.escalate(began) {
		began = true
	}

	w.now.level, w.now.troubles = inspect.Good, nil
	for _, key := range slices.Sorted(maps.Keys(w.records)) {
		if known := w.records[key]; !known.since.IsZero() {
			w.now.level, w.now.troubles = inspect.Warn, append(w.now.troubles, *known)
		}
	}
	if _, bad := w.now.find(badKey); bad {
		w.now.level = inspect.Bad
	}
	if began || ended {
		w.now.changedAt = time.Now()
	}
	// A notification that is late must not show the good moment of a trouble that flaps.
	if began || ended || !slices.ContainsFunc(w.now.troubles, func(known record) bool { return known.missed > 0 }) {
		w.now.summary = r.StatusSummary
		w.now.faultless = !slices.ContainsFunc(r.troubles, func(t inspect.Trouble) bool { return !t.Reminder })
	}
	return w.now
}

// calm reports whether no trouble counts, or is about to.
func (w *watch) calm() bool {
	return !slices.ContainsFunc(slices.Collect(maps.Values(w.records)), func(r *record) bool { return r.seen > 0 })
}

// miss ages the troubles that a reading lacks, and reports whether one has ended.
func (w *watch) miss(r reading, found map[string]inspect.Trouble) (ended bool) {
	for key, known := range w.records {
		switch _, there := found[key]; {
		case there:
			continue
		case r.StatusSummary.PostgresDown: // what it knows is unknown, and not over
			continue
		}
		known.missed++
		if known.missed == known.calm {
			ended = ended || !known.since.IsZero()
			known.since, known.seen = time.Time{}, 0
		}
		if known.missed >= max(known.calm, pollsToKeep) {
			delete(w.records, key)
		}
	}
	return ended
}

// inOutage reports whether a service is down, or was until a moment ago.
func (w *watch) inOutage() bool {
	for _, known := range w.records {
		if known.Outage && (known.missed == 0 || known.told && known.missed < pollsToEnd) {
			return true
		}
	}
	return false
}

// meet counts the troubles of a reading, and reports whether one has begun.
func (w *watch) meet(found map[string]inspect.Trouble, onDuty bool) (began bool) {
	var fresh []*record
	for key, t := range found {
		known := cmp.Or(w.records[key], &record{calm: pollsToEnd})
		w.records[key] = known
		known.found(t)
		if known.since.IsZero() && onDuty {
			fresh = append(fresh, known)
		}
	}
	outage := w.inOutage()
	fresh = slices.DeleteFunc(fresh, func(r *record) bool { return outage && !r.newsInOutage() })
	if !slices.ContainsFunc(fresh, w.due) {
		return false
	}
	for _, known := range fresh { // the notification names all of them, so they need none of their own
		known.since, known.told = time.Now(), true
		known.extent, known.escalation = extent{}, 0
		known.extent.report(known.Affected)
	}
	return true
}

// newsInOutage is false for what an outage causes, such as waiting buyers and tasks. That is news only if it outlasts the outage.
func (r *record) newsInOutage() bool { return r.Outage || r.Halt != 0 || r.Money || r.Key == badKey }

// found counts a poll that has found the trouble.
func (r *record) found(t inspect.Trouble) {
	if r.told {
		r.calm = max(r.calm, min(r.missed, pollsToKeep)+pollsToEnd)
	}
	continues := t.Halt >= r.Halt && t.Halt <= max(r.Halt, r.LastHalt) // one of its known tasks is still open
	if !continues && t.Halt > 0 && r.Halt > 0 {                        // the same scope is halted again
		r.since = time.Time{}
	}
	if r.seen == 0 || t.Doubt && r.missed > 0 {
		r.met = time.Now()
	}
	r.Trouble, r.missed = t, 0
	r.seen++
	r.extent.observe(t.Affected)
}

// due reports whether a trouble has lasted long enough to call. A doubt goes by the clock, since looks are slow while a
// service hangs.
func (w *watch) due(r *record) bool {
	if r.Doubt {
		return time.Since(r.met) >= pollsToDoubt*w.every
	}
	return r.Halt != 0 || r.seen >= pollsToBegin
}
