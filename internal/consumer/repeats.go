package consumer

import "time"

// repeatKind decides how long a repeat waits for a lock, and which share of the connections it competes for.
type repeatKind int

const (
	plainRepeat repeatKind = iota
	// A probe finds out quickly whether a blocked SKU's lock is gone, so that many such SKUs get their turn.
	probe
	// A patient repeat keeps its place in a lock's queue. Only that wins a row which others hold for seconds at a time.
	patientRepeat
	repeatKinds
)

var lockWaits = [repeatKinds]time.Duration{plainRepeat: firstLockWait, probe: 200 * time.Millisecond, patientRepeat: statementTimeout}

// window lets a SKU run one repeat of a kind at a time, and one more for each success since the last failure. So a
// repair releases the other copies quickly, while calls that collide stay few.
type window struct{ running, successes int }

// startRepeat starts the SKU's next copy, if that is due and there is room.
func (s *scheduler) startRepeat(k *sku, deliveriesWait bool) bool {
	c := s.copies.due(k)
	if c == nil {
		return false
	}

	var kind repeatKind

	switch {
	case c.timedOut && s.hasRoom(k, patientRepeat, deliveriesWait):
		kind = patientRepeat
	case k.blocked && s.hasRoom(k, probe, deliveriesWait):
		kind = probe
	case !k.blocked && s.hasRoom(k, plainRepeat, deliveriesWait):
		kind = plainRepeat
	default:
		return false
	}

	s.repeating[kind]++
	k.windows[kind].running++
	s.copies.begin(c)
	s.startCall(k, c.body, lockWaits[kind], func(err error) { s.finishRepeat(c, kind, err) })

	return true
}

// hasRoom gives each kind a quarter of the connections, and leaves at least one to the deliveries that wait. If none
// do, plain repeats may use them all.
func (s *scheduler) hasRoom(k *sku, kind repeatKind, deliveriesWait bool) bool {
	repeating := s.repeating[plainRepeat] + s.repeating[probe] + s.repeating[patientRepeat]

	switch {
	case k.windows[kind].running > k.windows[kind].successes:
		return false
	case deliveriesWait && repeating >= s.connections-1:
		return false
	case !deliveriesWait && kind == plainRepeat:
		return true
	default:
		return s.repeating[kind] < max(1, s.connections/4)
	}
}

func (s *scheduler) finishRepeat(c *messageCopy, kind repeatKind, err error) {
	window := &c.sku.windows[kind]
	s.repeating[kind]--
	window.running--

	window.successes++
	if err != nil {
		window.successes = 0
	}

	// The lock is gone, and has been hiding this error.
	if err != nil && c.timedOut && !timedOut(err) && s.ctx.Err() == nil {
		c.sku.blocked = false
		s.status.reportFailure(c.body, err)
	}

	s.copies.end(c, err)
}
