// Package condition decides when a condition has lasted long enough to be reported, as Prometheus does for an alerting rule.
// It does no I/O and reads no clock.
package condition

import "time"

// Value is the result of evaluating a condition once.
type Value int

// The results of an evaluation.
const (
	False Value = iota
	True
	Unknown // the source was unreadable, so the condition neither fires nor resolves
)

// State says whether a condition is to be reported.
type State int

// The states of a condition.
const (
	Inactive State = iota
	Pending        // true, but not yet for long enough
	Firing
)

// Rule says when a condition fires. The zero Rule follows each evaluation immediately.
type Rule struct {
	For         time.Duration // how long it must be true before it fires
	Evaluations int           // how many evaluations must also find it true, with no false one in between
}

// Status is the state of one condition. The zero Status is inactive.
type Status struct {
	State    State
	ActiveAt time.Time // when it became true

	evaluations int // that found it true
	restored    bool
}

// Restored returns the status of a condition that was stored as firing. Only its start is stored, so it is taken to
// have had its [Rule.Evaluations].
func Restored(activeAt time.Time) Status {
	return Status{State: Firing, ActiveAt: activeAt, restored: true}
}

// Tracker holds the pending and firing conditions of one rule. It is nil until it is first evaluated or restored.
type Tracker[K comparable] map[K]Status

// Next returns the tracker after an evaluation, and leaves t unchanged. Tracked conditions that are missing from values
// have the value others.
func (t Tracker[K]) Next(rule Rule, now time.Time, values map[K]Value, others Value) Tracker[K] {
	next := make(Tracker[K], len(values))
	evaluate := func(key K, value Value) {
		if status := t[key].next(rule, now, value); status.State != Inactive {
			next[key] = status
		}
	}
	for key, value := range values {
		evaluate(key, value)
	}
	for key := range t {
		if _, listed := values[key]; !listed {
			evaluate(key, others)
		}
	}
	return next
}

func (s Status) next(rule Rule, now time.Time, value Value) Status {
	switch value {
	case True:
		return s.afterTrue(rule, now)
	case False:
		return Status{}
	default:
		return s
	}
}

// afterTrue applies the rule again each time, because a reload may have changed it.
func (s Status) afterTrue(rule Rule, now time.Time) Status {
	if s.State == Inactive {
		s.ActiveAt = now
	}
	s.evaluations++
	s.State = Pending
	if now.Sub(s.ActiveAt) >= rule.For && (s.restored || s.evaluations >= rule.Evaluations) {
		s.State = Firing
	}
	return s
}
