package reservation

// Ref names a reservation.
type Ref struct {
	Scope Scope
	ID    string
}

// RestoreRequest asks to rebuild a lost reservation from its order.
type RestoreRequest struct {
	Ref
	Order Order
	// Counted says that the bucket still counts the order's unit as reserved, as after an eviction. The restore then
	// takes none, unless Redis shows that the unit was returned.
	Counted bool
}

// RestoreReply is the outcome of a [RestoreRequest].
type RestoreReply struct {
	Done      bool
	Deficit   bool   // it needs a unit, and none is left
	Code      string // the name of the script's code
	Available int64  // after the call
	Err       error
}

// MarkRequest asks to point a user key at a reservation.
type MarkRequest struct {
	Ref
	UserID string
	Seen   string // the user key that may be replaced; "" for none
}

// MarkReply is the outcome of a [MarkRequest].
type MarkReply struct {
	Done bool
	Code string
	Err  error
}

// ReleaseAccount compares a scope's count of releases with the released reservations found.
type ReleaseAccount struct {
	Total    int64 // released_total
	Found    int64 // reservations that are RELEASED
	Restored int64 // released ones that an operator restored for their order
	// Vanished were accepted and have neither a hash nor an index member. They are
	// listed only if releases are missing.
	Vanished []Vanished
}

// Vanished is a reservation that may have been released before its hash was lost.
type Vanished struct {
	ID string
	// Marked: its user key still names it. A release deletes the user key, so
	// this one explains no missing release.
	Marked bool
}

// Missing is the number of releases whose reservations were not found.
func (a ReleaseAccount) Missing() int64 { return a.Total - a.Found - a.Restored }
