package reconcile

// Waiting is a group of undecided reservations with which the daemon would do the same next. They contradict
// nothing, so they are no findings and leave the verdict as it is.
type Waiting struct {
	Next  string `json:"next"`  // the verb of the decision table
	Cause string `json:"cause"` // why, as `reconciler status` names it
	// Overdue: they have expired, or are still unsent after a minute.
	Overdue bool `json:"overdue"`
	// Ordered: their orders exist, and Redis does not know yet.
	Ordered   bool     `json:"ordered"`
	Count     int      `json:"count"`
	LongestMS int64    `json:"longest_ms"` // since the oldest was reserved
	Sample    []string `json:"sample"`     // some reservation ids
}

// Overdue counts the reservations that should have been decided by now.
func (r *Report) Overdue() (n int) {
	for _, w := range r.Waiting {
		if w.Overdue {
			n += w.Count
		}
	}
	return n
}
