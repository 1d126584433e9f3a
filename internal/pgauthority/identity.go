package pgauthority

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// Identity tells one PostgreSQL server, and one history of it, from another.
type Identity struct {
	SystemIdentifier int64
	// Database is the database's OID: one that was restored beside another, or in
	// the place of one that was dropped, has its own. 0: not known.
	Database uint32
	// Timeline is that of the WAL being written: it changes with a promotion at
	// once. 0: the server refuses its WAL functions.
	Timeline int64
	// WALPosition is how far the WAL is flushed, or without a timeline a counter
	// that each check raises. It only ever grows on one history.
	WALPosition uint64
}

func (i Identity) String() string {
	if i.Timeline == 0 {
		return fmt.Sprintf("system %d, check no. %d", i.SystemIdentifier, i.WALPosition)
	}
	return fmt.Sprintf("system %d, timeline %d, WAL %X/%X", i.SystemIdentifier, i.Timeline, i.WALPosition>>32, uint32(i.WALPosition)) //nolint:gosec // the low half
}

// Encode is the form that Redis stores. It leaves out the database, whose name is in the key.
func (i Identity) Encode() string {
	return fmt.Sprintf("%d,%d,%d", i.SystemIdentifier, i.Timeline, i.WALPosition)
}

// ParseIdentity is the inverse of [Identity.Encode].
func ParseIdentity(text string) (Identity, error) {
	var i Identity
	if n, err := fmt.Sscanf(text, "%d,%d,%d", &i.SystemIdentifier, &i.Timeline, &i.WALPosition); err != nil || n != 3 || i.Encode() != text {
		return Identity{}, fmt.Errorf("%.80q is not an identity of PostgreSQL", text)
	}
	return i, nil
}

// differsFrom returns why i cannot be a later state of before, or "".
func (i Identity) differsFrom(before Identity) string {
	switch {
	case i.SystemIdentifier != before.SystemIdentifier:
		return "system_identifier_changed"
	case i.Database != before.Database && i.Database != 0 && before.Database != 0:
		return "database_changed"
	case i.Timeline != before.Timeline:
		return "timeline_changed"
	case i.WALPosition < before.WALPosition:
		return "wal_position_went_back"
	}
	return ""
}

// Precedes reports whether other is on a later timeline of the same server.
func (i Identity) Precedes(other Identity) bool {
	return i.SystemIdentifier == other.SystemIdentifier && i.Timeline != 0 && i.Timeline < other.Timeline
}

// ChangedSince returns why this is not the server seen earlier, and the identity that shows it.
// stored is the row of server_identity, or zero.
func (i Identity) ChangedSince(stored Identity, seen []Identity) (why string, before Identity) {
	there := stored != Identity{}
	if why = i.differsFrom(stored); there && why != "" {
		return why, stored
	}
	for _, before := range seen {
		if why = i.differsFrom(before); why != "" {
			return why, before
		}
		if !there || stored.WALPosition < before.WALPosition {
			return "row_went_back", before
		}
	}
	return "", Identity{}
}

// DetailLoss is the detail of a postgres_changed task with evidence that data was lost.
const DetailLoss = "a fence or other recent commits are missing"

// LostCommits reports whether the stored identity is older than one that was committed before. A clean switchover
// loses none. A row from a later history shows nothing: another process has already compared it.
func LostCommits(stored Identity, seen []Identity) bool {
	return slices.ContainsFunc(seen, func(before Identity) bool {
		sameHistory := stored.SystemIdentifier == before.SystemIdentifier && stored.Timeline <= before.Timeline
		return stored == Identity{} || sameHistory && stored.WALPosition < before.WALPosition
	})
}

// NextCount is the counter that replaces an unreadable WAL position. It exceeds all earlier
// values, so that one restore is reported once.
func NextCount(stored Identity, seen []Identity) uint64 {
	var highest uint64
	for _, before := range append([]Identity{stored}, seen...) {
		if before.Timeline == 0 {
			highest = max(highest, before.WALPosition)
		}
	}
	return highest + 1
}

// IdentityCheck is what a comparison of the server with its earlier identities found.
type IdentityCheck struct {
	Identity Identity
	Server   string // its name, under which its identity is saved
	Changed  string // why, when this check found a change; else empty
	Halted   bool   // a postgres_changed task is open: nothing may be released
	// Changes are those tasks, each with the time of its last report.
	Changes map[int64]time.Time
}

// Witness saves a server's last identity outside PostgreSQL.
type Witness interface {
	SavedIdentity(ctx context.Context, server string) (string, error)
	// SaveIdentity replaces before. If that has changed meanwhile, the later of the two stays.
	SaveIdentity(ctx context.Context, server, before, identity string) error
}
