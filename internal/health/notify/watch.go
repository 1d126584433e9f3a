package notify

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/health/status"
)

// Delays, counted in polls of the status summary. The default interval is five seconds.
const (
	pollsToFire            = 3   // a pause for a roll, or a quick failover, is shorter
	pollsToFireUnconfirmed = 24  // for customer impact that is possible but not confirmed
	pollsToResolve         = 12  // consecutive polls without the trouble
	flapWindowPolls        = 120 // a trouble that returns within this window is flapping, and resolves more slowly
)

// badKey identifies the incident that fires while the status summary is bad, whatever the cause.
const badKey = "bad"

// reading is the result of one poll.
type reading struct {
	StatusSummary status.Summary
	troubles      []status.Trouble
}

// incident is the state of one trouble: pending, firing, or resolved and kept to detect flapping.
type incident struct {
	status.Trouble

	pendingSince    time.Time // the first hit; a miss restarts it for an unconfirmed trouble
	firingSince     time.Time // zero unless it is firing
	hasFired        bool      // it is firing, or was
	hits            int       // polls that found it since it last resolved
	misses          int       // polls since the last hit
	missesToResolve int       // the number of misses that resolves it

	extent     extent // only the watcher may use it
	escalation int    // how many times it has notified again because it spread
}

// state is what operators should currently know.
type state struct {
	level     string
	firing    []incident // sorted by key
	summary   status.Summary
	healthy   bool      // the status summary shows no trouble other than reminders
	worsening bool      // the status summary shows a trouble that is about to fire, or a new risk that has not fired
	atRisk    bool      // it shows a financial risk or lost commits that have not fired here
	changedAt time.Time // when an incident last fired or resolved
}

func (s state) find(key string) (_ incident, found bool) {
	i, found := slices.BinarySearchFunc(s.firing, key, func(r incident, key string) int { return cmp.Compare(r.Key, key) })
	if !found {
		return incident{}, false
	}
	return s.firing[i], true
}

// watcher turns readings into a state that does not flap.
type watcher struct {
	every         time.Duration // the polling interval
	incidents     map[string]*incident
	current       state
	quiet         int // polls since an incident last fired or escalated
	escalationGap int // polls required before the next escalation
}

// poll processes a reading. Unless mayNotify is set, nothing fires, but firing incidents still resolve.
func (w *watcher) poll(r reading, mayNotify bool) state {
	found := map[string]status.Trouble{}
	for _, t := range r.troubles {
		found[t.Key] = t
	}
	if r.StatusSummary.Level == status.Bad && slices.ContainsFunc(r.troubles, func(t status.Trouble) bool { return !t.Doubt && !t.Reminder }) {
		found[badKey] = status.Trouble{Key: badKey}
	}
	resolved := w.recordMisses(r, found)
	fired := w.recordHits(found, mayNotify)
	if mayNotify && w.escalate(fired) {
		fired = true
	}

	w.current.level = status.Good
	w.current.firing = nil
	for _, key := range slices.Sorted(maps.Keys(w.incidents)) {
		if known := w.incidents[key]; !known.firingSince.IsZero() {
			w.current.level = status.Warn
			w.current.firing = append(w.current.firing, *known)
		}
	}
	if _, bad := w.current.find(badKey); bad {
		w.current.level = status.Bad
	}
	if fired || resolved {
		w.current.changedAt = time.Now()
	}
	// A delayed notification must not show a healthy moment of a flapping incident.
	if fired || resolved || !slices.ContainsFunc(w.current.firing, func(known incident) bool { return known.misses > 0 }) {
		w.show(r, mayNotify)
	}
	return w.current
}

// show makes a reading the one that notifications describe.
func (w *watcher) show(r reading, mayNotify bool) {
	w.current.summary = r.StatusSummary
	w.current.healthy = !slices.ContainsFunc(r.troubles, func(t status.Trouble) bool { return !t.Reminder })

	risks := w.unreportedRisks(r.troubles)
	newRisk := slices.ContainsFunc(risks, func(risk *incident) bool { return risk.hits < pollsToFireUnconfirmed })
	w.current.atRisk = len(risks) > 0
	w.current.worsening = newRisk || (mayNotify && w.aboutToFire(r.troubles))
}

// aboutToFire reports whether one of the troubles that a poll has found will fire within a minute, unless it ends.
func (w *watcher) aboutToFire(troubles []status.Trouble) bool {
	return slices.ContainsFunc(troubles, func(t status.Trouble) bool {
		known := w.incidents[t.Key]
		suppressed := slices.ContainsFunc(troubles, known.mayBeSymptomOf)

		return known.firingSince.IsZero() && !t.Doubt && !t.Reminder && !suppressed
	})
}

// unreportedRisks returns the troubles that may put money at risk and have not fired here. On a former leader they never
// fire, so they delay its all-clear only for as long as the new leader may take to report them.
func (w *watcher) unreportedRisks(troubles []status.Trouble) (risks []*incident) {
	for _, t := range troubles {
		if known := w.incidents[t.Key]; (t.Money || t.LostData) && known.firingSince.IsZero() {
			risks = append(risks, known)
		}
	}

	return risks
}

// idle reports whether no incident is pending or firing.
func (w *watcher) idle() bool {
	return !slices.ContainsFunc(slices.Collect(maps.Values(w.incidents)), func(r *incident) bool { return r.hits > 0 })
}

// recordMisses updates the incidents that a reading lacks, and reports whether one has resolved.
func (w *watcher) recordMisses(r reading, found map[string]status.Trouble) (resolved bool) {
	for key, known := range w.incidents {
		switch _, present := found[key]; {
		case present:
			continue
		case r.StatusSummary.PostgresDown, slices.Contains(r.StatusSummary.Unchecked, key): // its state is unknown, so it must not resolve
			continue
		}
		known.misses++
		if known.misses == known.missesToResolve {
			resolved = resolved || !known.firingSince.IsZero()
			known.firingSince, known.hits = time.Time{}, 0
		}
		if known.misses >= max(known.missesToResolve, flapWindowPolls) {
			delete(w.incidents, key)
		}
	}
	return resolved
}

// outages returns the services that are down or have only just recovered.
func (w *watcher) outages() (all []status.Trouble) {
	for _, known := range w.incidents {
		if known.Outage && (known.misses == 0 || (known.hasFired && known.misses < pollsToResolve)) {
			all = append(all, known.Trouble)
		}
	}
	return all
}

// recordHits updates the incidents that a reading has, and reports whether one has started firing.
func (w *watcher) recordHits(found map[string]status.Trouble, mayNotify bool) (fired bool) {
	var pending []*incident
	for key, t := range found {
		known := cmp.Or(w.incidents[key], &incident{missesToResolve: pollsToResolve})
		w.incidents[key] = known
		known.hit(t, mayNotify)
		if known.firingSince.IsZero() && mayNotify {
			pending = append(pending, known)
		}
	}
	outages := w.outages()
	pending = slices.DeleteFunc(pending, func(r *incident) bool { return slices.ContainsFunc(outages, r.mayBeSymptomOf) })
	pending = slices.DeleteFunc(pending, w.awaitsRecovery)
	if !slices.ContainsFunc(pending, w.readyToFire) {
		return false
	}
	for _, known := range pending { // one notification covers them all, so they fire together
		known.firingSince, known.hasFired = time.Now(), true
		known.extent, known.escalation = extent{}, 0
		known.extent.report(known.Affected)
	}
	return true
}

// awaitsRecovery is true for unsold units whose cause has just ended. Reselling them and measuring again take a few polls.
// If they stay, they fire no later than that cause resolves, so no all-clear comes in between.
func (w *watcher) awaitsRecovery(r *incident) bool {
	if r.Key != status.KindUnitsUnsold {
		return false
	}

	for _, cause := range w.incidents {
		if cause.HoldsUnits && !cause.firingSince.IsZero() && cause.misses > 0 && cause.misses < pollsToResolve {
			return true
		}
	}

	return false
}

// mayBeSymptomOf is true for an outage's symptoms, such as waiting buyers and tasks. They are suppressed until it ends.
// Consumers drop out of their group without RocketMQ or PostgreSQL, but need no Redis.
func (r *incident) mayBeSymptomOf(t status.Trouble) bool {
	independent := r.Outage || r.Halt != 0 || r.Money || r.LostData || r.Key == badKey || (r.NoConsumer && t.OfRedis)

	return t.Outage && !independent
}

// hit records a poll that found the trouble.
func (r *incident) hit(t status.Trouble, mayNotify bool) {
	if r.hasFired {
		r.missesToResolve = max(r.missesToResolve, min(r.misses, flapWindowPolls)+pollsToResolve)
	}

	continues := t.Halt >= r.Halt && t.Halt <= max(r.Halt, r.LastHalt) // one of its known tasks is still open
	haltedAgain := !continues && t.Halt > 0 && r.Halt > 0
	if haltedAgain && mayNotify && !t.Doubt { // unless it fires again at once, this would announce that the halt is lifted
		r.firingSince = time.Time{}
	}

	if r.hits == 0 || t.Doubt && r.misses > 0 {
		r.pendingSince = time.Now()
	}
	r.Trouble, r.misses = t, 0
	r.hits++
	r.extent.observe(t.Affected)
}

// readyToFire reports whether a pending incident has lasted long enough. An unconfirmed one is timed by the clock,
// because polls are slow while a service hangs.
func (w *watcher) readyToFire(r *incident) bool {
	if r.Doubt {
		return time.Since(r.pendingSince) >= pollsToFireUnconfirmed*w.every
	}
	return r.Halt != 0 || r.LostData || r.hits >= pollsToFire
}
