package reconcile

import "github.com/seckill/reconciler/reservation"

// contradiction is a possible finding, as one round saw it.
type contradiction struct {
	check   string
	scope   reservation.Scope
	subject string // the reservation or request; empty: the scope
	cause   string // tells contradictions of one check apart
	lo, hi  int64  // by how much the sides differ, where that is a number; both bounds included
	message string
	manual  bool // this one is not repaired automatically, whatever its check
	redis   map[string]any
	pg      map[string]any

	// Of the reservation's record and hash, if the contradiction lies between them.
	digest string
	status reservation.Status

	severity  Severity // empty: that of its check
	ofReturns bool     // the job `returns` opens the task for it
	ofEdits   bool     // a few accepted edits of orders account for it
}

func (c contradiction) same(other contradiction) bool {
	return c.cause == other.cause && max(c.lo, other.lo) <= min(c.hi, other.hi)
}

// alike reports whether both have the same cause and direction.
func (c contradiction) alike(other contradiction) bool {
	return c.cause == other.cause && (c.lo > 0) == (other.lo > 0) && (c.hi < 0) == (other.hi < 0)
}
