package pgauthority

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
	// Designation is drawn again whenever an operator names the server, and empty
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
func (s Server) continues(recorded Server) bool {
	same := s.System == recorded.System && s.Database == recorded.Database && s.Designation == recorded.Designation
	return same && (s.Timeline >= recorded.Timeline || s.Timeline == 0)
}

// Record is what Redis remembers of the PostgreSQL that decides a scope.
type Record struct {
	Server Server
	// ClaimsFile is the file node of the table of claims. A table that was
	// emptied or created again has another.
	ClaimsFile uint32
	// LastFence is the scope's newest reservation with a claim FENCED, if any. No
	// purge takes that claim while the scope lives, so it is gone only if claims were lost.
	LastFence string
}

// Encode is the authority record as Redis keeps it. The server stands before the first blank.
func (n Record) Encode() string {
	s := n.Server
	return fmt.Sprintf("%d/%d/%d/%s %d %s", s.System, s.Database, s.Timeline, s.Designation, n.ClaimsFile, n.LastFence)
}

var word = regexp.MustCompile(`^\w*$`)

// parseRecord is the inverse of [Record.Encode].
func parseRecord(text string) (Record, bool) {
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
	n := Record{Server{system, uint32(database), timeline, designation}, uint32(file), rest}
	if timeline < 0 || !word.MatchString(designation) || n.Encode() != text {
		return Record{}, false
	}
	return n, true
}

// Reading is what Redis has of one scope.
type Reading struct {
	Text     string // what stands under the authority record's key; empty: nothing
	HasStock bool   // without a stock nothing can be released, and no authority record is made
	Released bool   // released_total is not 0
	Err      error  // nothing is known
}

// Record is the scope's authority record, if it has a readable one.
func (r Reading) Record() (Record, bool) { return parseRecord(r.Text) }

// Names describes the noted server for operators.
func (r Reading) Names() string {
	if record, ok := r.Record(); ok {
		return record.Server.String()
	}
	if r.Text == "" {
		return "no server yet"
	}
	return "an unknown server (the note is damaged)"
}

// Excludes reports whether the server must be designated by an operator before it decides the
// scope. A damaged note excludes every server.
func (r Reading) Excludes(server Server) bool {
	record, ok := r.Record()
	return r.Text != "" && (!ok || !server.continues(record.Server))
}

// Causes of a task postgres_changed that follow from notes.
const (
	CauseOtherServer = "other_server"     // only an operator ends it
	CauseDesignated  = "designated"       // an operator has named this server
	CauseTimeline    = "timeline_changed" // a failover, or a restore to a point in time
	CauseNotRecorded = "not_noted"        // only in tasks of 0.2.0: such a scope is now fenced alone
	CauseClaimsLost  = "claims_lost"      // a claim is gone, or their table was written again
)

// NeverFenced reports whether the scope has released units before any PostgreSQL was noted, as a sale has that ran before
// it was imported. Those releases are fenced before its first note is written. That is no sign of a restore.
func (r Reading) NeverFenced() bool { return r.Text == "" && r.Released }

// Doubt returns why the scope must be fenced again before its authority record is replaced by now, or
// "" if there is no need. fenceKept tells whether the noted last fence still exists.
func (r Reading) Doubt(now Record, fenceKept bool) string {
	record, recorded := r.Record()
	switch {
	case !recorded:
		return ""
	case record.Server.Timeline != now.Server.Timeline:
		return CauseTimeline
	case record.LastFence != "" && !fenceKept, record.ClaimsFile != now.ClaimsFile && r.Released:
		return CauseClaimsLost
	}
	return ""
}

// Loss is [DetailLoss] if the recorded fence is gone, and otherwise empty.
func (r Reading) Loss(fences ScopeFences) string {
	if record, _ := r.Record(); record.LastFence != "" && !fences.RecordedKept {
		return DetailLoss
	}
	return ""
}

// ErrTaken means that another server wrote the authority record after it was read.
var ErrTaken = errors.New("another server has taken the scope meanwhile")

// Change replaces an authority record.
type Change struct {
	Scope  reservation.Scope
	Before Reading
	Record Record
}

// Keeper keeps the authority records: Redis. Each method has one result for each scope.
type Keeper interface {
	Records(ctx context.Context, scopes []reservation.Scope) []Reading
	// RenewRecords fails with [ErrTaken] where another server came first.
	RenewRecords(ctx context.Context, changes []Change) []error
	// ForceRecords overwrites whatever is there, in either mode: an operator asks for it.
	ForceRecords(ctx context.Context, changes []Change) []error
}

// ServerAndRecords is this server and the authority records in which scopes name the server that decides them.
type ServerAndRecords struct {
	Name     string // the system identifier and the name of the database
	Server   Server
	Scopes   []reservation.Scope
	Readings []Reading // one for each scope

	ClaimsFile uint32
	// excluded: a task says that an authority record named another server. It holds even if
	// Redis loses that authority record.
	Excluded bool
	// subscribed: the claims arrive by logical replication.
	Subscribed bool
}

// Objection says why this server may not decide, or is empty.
func (n ServerAndRecords) Objection() string {
	if n.Subscribed {
		return "its claims arrive by logical replication, and a fence made here stops no order on the publisher"
	}
	for i, r := range n.Readings {
		if r.Excludes(n.Server) {
			return fmt.Sprintf("Redis names %s for scope %s, and this is %s", r.Names(), n.Scopes[i], n.Server)
		}
	}
	if n.Excluded {
		return "Redis has named another server, and nobody has designated this one since"
	}
	return ""
}

// Remedy says what an operator does about an objection.
func (n ServerAndRecords) Remedy() string {
	if n.Subscribed {
		return "name the publisher in postgres.url, or finish the switch and drop the subscription (docs/operate/postgres.md)"
	}
	return fmt.Sprintf("correct postgres.url; only if the shop writes its orders here now, run `reconciler postgres designate %s`", n.Name)
}

// Err is the objection as an [ErrOtherServer], or nil.
func (n ServerAndRecords) Err() error {
	objection := n.Objection()
	if objection == "" {
		return nil
	}
	return fmt.Errorf("%w: %s. Orders may be missing here, so nothing is released or compared: %s", ErrOtherServer, objection, n.Remedy())
}

// Unread is the error of the first note that could not be read, or nil.
func (n ServerAndRecords) Unread() error {
	for _, r := range n.Readings {
		if r.Err != nil {
			return r.Err
		}
	}
	return nil
}

// ScopeFences is a scope's newest fence, and whether the one in its authority record still exists.
type ScopeFences struct {
	Newest       string
	RecordedKept bool
}

// Renewal holds the outdated notes, and the tasks for those that suggest lost claims.
type Renewal struct {
	changes []Change
	Doubts  []reservation.TaskReport
}

// PlanRenewal compares each authority record with what it should say now. fences has an entry for each scope.
func (n ServerAndRecords) PlanRenewal(fences []ScopeFences) Renewal {
	var due Renewal
	for i, r := range n.Readings {
		now := Record{Server: n.Server, ClaimsFile: n.ClaimsFile, LastFence: fences[i].Newest}
		// A scope without stock keeps its old authority record, which is needed if the stock ever comes back.
		if !r.HasStock || r.NeverFenced() || r.Text == now.Encode() {
			continue
		}
		due.changes = append(due.changes, Change{Scope: n.Scopes[i], Before: r, Record: now})
		if cause := r.Doubt(now, fences[i].RecordedKept); cause != "" {
			due.Doubts = append(due.Doubts, reservation.TaskReport{
				Kind: reservation.TaskPostgresChanged, Cause: cause, Count: 1, Sample: []string{"scope " + n.Scopes[i].Tag()},
				Detail: r.Loss(fences[i]),
			})
		}
	}
	return due
}

// write renews the authority records. It tolerates a failure for an authority record that already names this server, so
// that one node that refuses writes does not hold up the others. If claims may be lost, everything
// is halted anyway and every failure counts.
func (r Renewal) write(ctx context.Context, keeper Keeper) error {
	if len(r.changes) == 0 {
		return nil
	}
	for i, err := range keeper.RenewRecords(ctx, r.changes) {
		before, _ := r.changes[i].Before.Record()
		if err != nil && (len(r.Doubts) > 0 || before.Server != r.changes[i].Record.Server || errors.Is(err, ErrTaken)) {
			return err
		}
	}
	return nil
}
