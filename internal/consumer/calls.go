package consumer

import (
	"errors"
	"time"
)

// callKind decides how long a call waits for a lock, and which share of the connections it competes for.
type callKind int

const (
	firstCall callKind = iota
	plainRepeat
	// A probe finds out whether a blocked SKU's lock is gone.
	probe
	// A patient repeat keeps its place in a lock's queue. Only that wins a row which others hold for seconds at a time.
	patientRepeat
	callKinds
)

// window lets a SKU run one repeat of a kind at a time, and one more for each success since the last failure. So a
// repair releases the other copies quickly, while calls that collide stay few.
type window struct{ running, successes int }

type call struct {
	sku  *sku
	kind callKind
	body string
	// overran is how long the message's last call took, if that was undone for it.
	overran time.Duration
	// failsItself makes an error of the function count as its own, however long it took.
	failsItself bool

	lockWait  time.Duration
	startedAt time.Time
}

// startRepeat starts the SKU's next copy, if that is due and there is room.
func (s *scheduler) startRepeat(k *sku, deliveriesWait bool) bool {
	c := s.copies.due(k)
	if c == nil {
		return false
	}

	var kind callKind

	switch {
	case c.timedOut && s.hasRoom(k, patientRepeat, deliveriesWait):
		kind = patientRepeat
	case k.blocked && s.hasRoom(k, probe, deliveriesWait):
		kind = probe
	case c.timedOut && s.lockWaits.next() >= statementTimeout: // It would be a patient repeat too.
		return false
	case !k.blocked && s.hasRoom(k, plainRepeat, deliveriesWait):
		kind = plainRepeat
	default:
		return false
	}

	c.hadPatience = c.hadPatience || kind == patientRepeat
	s.copies.begin(c)
	s.startCall(call{sku: k, kind: kind, body: c.body, overran: c.overran, failsItself: time.Since(c.ownErrorAt) < ownErrorMemory}, func(err error) { s.finishRepeat(c, kind, err) })

	return true
}

// hasRoom gives each kind a quarter of the connections, and leaves at least one to the deliveries that wait. If none
// do, patient repeats may use half, and the other calls of a SKU that is not stalled may use all.
func (s *scheduler) hasRoom(k *sku, kind callKind, deliveriesWait bool) bool {
	switch {
	case k.windows[kind].running > k.windows[kind].successes:
		return false
	case deliveriesWait && s.calls()-s.running[firstCall] >= s.connections-1:
		return false
	case !deliveriesWait && kind == patientRepeat:
		return s.running[kind] < max(1, s.connections/2)
	case !deliveriesWait && !k.stalled:
		return true
	default:
		return s.running[kind] < max(1, s.connections/4)
	}
}

func (s *scheduler) finishRepeat(c *messageCopy, kind callKind, err error) {
	// The lock is gone, and has been hiding this error.
	if err != nil && c.timedOut && !timedOut(err) && s.ctx.Err() == nil {
		c.sku.blocked = false
		s.status.reportFailure(c.body, err)
	}

	if kind == patientRepeat && err != nil && !timedOut(err) {
		c.ownErrorAt = time.Now()
	}

	// Such a call has waited for a deferred constraint, and has held the stock row meanwhile.
	if kind == patientRepeat && hasState(err, lockTimeoutState) {
		c.dueAt = time.Now().Add(maxRepeatPause)
	}

	s.copies.end(c, err)
}

// startCall calls done with the scheduler locked.
func (s *scheduler) startCall(c call, done func(error)) {
	window := &c.sku.windows[c.kind]

	c.lockWait = s.lockWaitOf(c)
	c.startedAt = time.Now()
	s.lastCallAt = c.startedAt
	s.running[c.kind]++
	window.running++

	go func() {
		outcome, err := s.place(c)

		s.mu.Lock()
		defer s.mu.Unlock()

		s.running[c.kind]--
		window.running--
		window.successes++

		if err != nil || time.Since(c.startedAt) > statementTimeout/2 { // Two such calls would not fit behind each other.
			window.successes = 0
		}

		if err == nil {
			s.status.countCommit(outcome)
			s.copies.forget(c.body)
			c.sku.acknowledge(c.body)
		}

		done(err)
		s.learn(c, outcome, err)
		s.startCalls()
		s.callEnded.Broadcast()
	}()
}

func (s *scheduler) lockWaitOf(c call) time.Duration {
	if c.kind == patientRepeat {
		return statementTimeout
	}

	// A function that is not quite slow must get through even while no patient repeat has room.
	forOverrun := 2 * min(c.overran, maxDoubtfulOverrun)

	if c.kind == probe {
		return max(shortLockWait, forOverrun)
	}

	return max(s.lockWaits.next(), c.sku.ownWait, forOverrun)
}

// place repeats the call of a slow function at once. Any other overrun may be a caught lock timeout, and would then hold
// the connection for long, so it is repeated like a timeout.
func (s *scheduler) place(c call) (outcome string, err error) {
	outcome, err = s.orders.place(s.ctx, c.body, c.lockWait)

	overrun, _ := errors.AsType[overrunError](err)
	took := overrun.took

	switch {
	case overrun.raised != nil && c.failsItself:
		return "", overrun.raised
	case took > 0 && took < c.lockWait+c.lockWait/10: // It has probably ended with the timeout, so longer waits must not follow from it.
		return "", overrunError{took: min(took, maxDoubtfulOverrun)}
	case took < slowFactor*c.lockWait || s.ctx.Err() != nil:
		return outcome, err
	}

	s.mu.Lock()
	s.lockWaits.allowFor(took)
	hasPatientRepeat := c.sku.windows[patientRepeat].running > 0 && c.sku.blocked
	s.mu.Unlock()

	if hasPatientRepeat { // That one has got the row now, and this one would use up its time behind it.
		return outcome, err
	}

	return s.orders.place(s.ctx, c.body, statementTimeout)
}

// learn notes what a call's result says about its SKU's lock. Only an order is sure to have reached the stock row.
func (s *scheduler) learn(c call, outcome string, err error) {
	k := c.sku

	if timedOut(err) {
		s.learnFromTimeout(c, err)
		return
	}

	k.stalled = false

	if err == nil && c.kind == patientRepeat {
		k.patientCommitAt = time.Now()
	}

	if outcome == outcomeOrdered {
		k.blocked = false
		k.orderedAt = time.Now()
	}

	if took := time.Since(c.startedAt); err == nil && took <= 2*c.overran { // More patience has changed little.
		s.lockWaits.allowFor(min(took, c.overran))
	}
}

func (s *scheduler) learnFromTimeout(c call, err error) {
	k := c.sku
	sinceOrder := time.Since(k.orderedAt)

	switch {
	case sinceOrder <= c.lockWait/2 && c.kind != patientRepeat: // Its own orders keep the row busy.
		k.ownWait = min(2*c.lockWait, statementTimeout)
	case sinceOrder >= usualLockWait && k.orderedAt.Before(c.startedAt):
		if !k.blocked && overrunOf(err) < slowFactor*c.lockWait {
			s.lockWaits.slowUntil = time.Time{} // More rows may be locked, and each would cost the longer wait.
		}

		k.blocked = true
		k.stalled = true
		k.ownWait = 0
		s.lockWaits.stalledAt = time.Now()
	}
}
