package authority

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/seckill/reconciler/reservation"
)

// Server is one database on one history of a PostgreSQL server.
type Server struct {
	System   int64  `json:"system_identifier,string"`
	Database uint32 `json:"database_oid"`
	// Timeline is 0 where the server refuses its WAL functions.
	Timeline int64 `json:"timeline"`
	// Designation is drawn anew whenever a person names the server, and empty
	// before. It tells physical copies apart, which agree in all the rest.
	Designation string `json:"designation"`
}

func (s Server) String() string {
	text := fmt.Sprintf("system %d, database %d", s.System, s.Database)
	if s.Timeline != 0 {
		text += fmt.Sprintf(", timeline %d", s.Timeline)
	}
	if s.Designation != "" {
		text += ", designation " + s.Designation
	}
	return text
}

// continues reports whether s is the noted server, on the same timeline or a later one.
func (s Server) continues(noted Server) bool {
	same := s.System == noted.System && s.Database == noted.Database && s.Designation == noted.Designation
	return same && (s.Timeline >= noted.Timeline || s.Timeline == 0)
}

// Note is what Redis remembers of the PostgreSQL that decides a scope.
type Note struct {
	Server Server
	// ClaimsFile is the file node of the table of claims. A table that was
	// emptied or created again has another.
	ClaimsFile uint32
	// LastFence is the scope's newest reservation with a claim FENCED, if any. No
	// purge takes that claim while the scope lives, so it is gone only if claims were lost.
	LastFence string
}

// Encode is the note as Redis keeps it. The server stands before the first blank.
func (n Note) Encode() string {
	s := n.Server
	return fmt.Sprintf("%d/%d/%d/%s %d %s", s.System, s.Database, s.Timeline, s.Designation, n.ClaimsFile, n.LastFence)
}

var word = regexp.MustCompile(`^\w*$`)

// parseNote is the inverse of [Note.Encode].
func parseNote(text string) (Note, bool) {
	rest := text
	upTo := func(separator string) (part string) {
		part, rest, _ = strings.Cut(rest, separator)
		return part
	}
	// A missing part or a bad number fails the comparison below.
	system, _ := strconv.ParseInt(upTo("/"), 10, 64)
	database, _ := strconv.ParseUint(upTo("/"), 10, 32)
	timeline, _ := strconv.ParseInt(upTo("/"), 10, 64)
	designation := upTo(" ")
	file, _ := strconv.ParseUint(upTo(" "), 10, 32)
	n := Note{Server{system, uint32(database), timeline, designation}, uint32(file), rest}
	if timeline < 0 || !word.MatchString(designation) || n.Encode() != text {
		return Note{}, false
	}
	return n, true
}

// Reading is what Redis has of one scope.
type Reading struct {
	Text     string // what stands under the note's key; empty: nothing
	HasStock bool   // without a stock nothing can be released, and no note is made
	Released bool   // released_total is not 0
	Err      error  // nothing is known
}

// Note is the scope's note, if it has a readable one.
func (r Reading) Note() (Note, bool) { return parseNote(r.Text) }

// Names describes the noted server for people.
func (r Reading) Names() string {
	if note, ok := r.Note(); ok {
		return note.Server.String()
	}
	if r.Text == "" {
		return "no server yet"
	}
	return "an unknown server (the note is damaged)"
}

// Excludes reports whether the server must be designated by a person before it decides the
// scope. A damaged note excludes every server.
func (r Reading) Excludes(server Server) bool {
	note, ok := r.Note()
	return r.Text != "" && (!ok || !server.continues(note.Server))
}

// Causes of a task postgres_changed that follow from notes.
const (
	CauseOtherServer = "other_server"     // only a person ends it
	CauseDesignated  = "designated"       // a person has named this server
	CauseTimeline    = "timeline_changed" // a failover, or a restore to a point in time
	CauseNotNoted    = "not_noted"        // only in tasks of 0.2.0: such a scope is now fenced alone
	CauseClaimsLost  = "claims_lost"      // a claim is gone, or their table was written anew
)

// NeverFenced reports whether the scope has released units before any PostgreSQL was noted, as a sale has that ran before
// it was imported. Those releases are fenced before its first note is written. That is no sign of a restore.
func (r Reading) NeverFenced() bool { return r.Text == "" && r.Released }

// Doubt returns why the scope must be fenced again before its note is replaced by now, or
// "" if there is no need. fenceKept tells whether the noted last fence still exists.
func (r Reading) Doubt(now Note, fenceKept bool) string {
	note, noted := r.Note()
	switch {
	case !noted:
		return ""
	case note.Server.Timeline != now.Server.Timeline:
		return CauseTimeline
	case note.LastFence != "" && !fenceKept, note.ClaimsFile != now.ClaimsFile && r.Released:
		return CauseClaimsLost
	}
	return ""
}

// ErrTaken means that another server wrote the note after it was read.
var ErrTaken = errors.New("another server has taken the scope meanwhile")

// Change replaces a note.
type Change struct {
	Scope  reservation.Scope
	Before Reading
	Note   Note
}

// Keeper keeps the notes: Redis. Each method has one result for each scope.
type Keeper interface {
	Notes(ctx context.Context, scopes []reservation.Scope) []Reading
	// RenewNotes fails with [ErrTaken] where another server came first.
	RenewNotes(ctx context.Context, changes []Change) []error
	// ForceNotes overwrites whatever is there, in either mode: a person asks for it.
	ForceNotes(ctx context.Context, changes []Change) []error
}
