package reservation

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
	// Marked: its user's marker still names it. A release deletes the marker, so
	// this one explains no missing release.
	Marked bool
}

// Missing is the number of releases whose reservations were not found.
func (a ReleaseAccount) Missing() int64 { return a.Total - a.Found - a.Restored }
