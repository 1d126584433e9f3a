package authority

import (
	"context"
	"errors"
	"fmt"

	"github.com/seckill/reconciler/reservation"
)

// ServerAndNotes is this server and the notes in which scopes name the server that decides them.
type ServerAndNotes struct {
	Name     string // the system identifier and the name of the database
	Server   Server
	Scopes   []reservation.Scope
	Readings []Reading // one for each scope

	ClaimsFile uint32
	// excluded: a task says that a note named another server. It holds even if
	// Redis loses that note.
	Excluded bool
	// subscribed: the claims arrive by logical replication.
	Subscribed bool
}

// Objection says why this server may not decide, or is empty.
func (n ServerAndNotes) Objection() string {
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

// Remedy says what a person does about an objection.
func (n ServerAndNotes) Remedy() string {
	if n.Subscribed {
		return "name the publisher in postgres.url, or finish the switch and drop the subscription (docs/operate/postgres.md)"
	}
	return fmt.Sprintf("correct postgres.url; only if the shop writes its orders here now, run `reconciler postgres designate %s`", n.Name)
}

// Err is the objection as an [ErrOtherServer], or nil.
func (n ServerAndNotes) Err() error {
	objection := n.Objection()
	if objection == "" {
		return nil
	}
	return fmt.Errorf("%w: %s. Orders may be missing here, so nothing is released or compared: %s", ErrOtherServer, objection, n.Remedy())
}

// Unread is the error of the first note that could not be read, or nil.
func (n ServerAndNotes) Unread() error {
	for _, r := range n.Readings {
		if r.Err != nil {
			return r.Err
		}
	}
	return nil
}

// ScopeFences is a scope's newest fence, and whether the one in its note still exists.
type ScopeFences struct {
	Newest    string
	NotedKept bool
}

// Renewal holds the outdated notes, and the tasks for those that suggest lost claims.
type Renewal struct {
	changes []Change
	Doubts  []reservation.TaskReport
}

// PlanRenewal compares each note with what it should say now. fences has an entry for each scope.
func (n ServerAndNotes) PlanRenewal(fences []ScopeFences) Renewal {
	var due Renewal
	for i, r := range n.Readings {
		now := Note{Server: n.Server, ClaimsFile: n.ClaimsFile, LastFence: fences[i].Newest}
		// A scope without stock keeps its old note, which is needed if the stock ever comes back.
		if !r.HasStock || r.NeverFenced() || r.Text == now.Encode() {
			continue
		}
		due.changes = append(due.changes, Change{Scope: n.Scopes[i], Before: r, Note: now})
		if cause := r.Doubt(now, fences[i].NotedKept); cause != "" {
			due.Doubts = append(due.Doubts, reservation.TaskReport{
				Kind: reservation.TaskPostgresChanged, Cause: cause, Count: 1, Sample: []string{"scope " + n.Scopes[i].Tag()},
			})
		}
	}
	return due
}

// write renews the notes. It tolerates a failure for a note that already names this server, so
// that one node that refuses writes does not hold up the others. If claims may be lost, everything
// is halted anyway and every failure counts.
func (r Renewal) write(ctx context.Context, keeper Keeper) error {
	if len(r.changes) == 0 {
		return nil
	}
	for i, err := range keeper.RenewNotes(ctx, r.changes) {
		before, _ := r.changes[i].Before.Note()
		if err != nil && (len(r.Doubts) > 0 || before.Server != r.changes[i].Note.Server || errors.Is(err, ErrTaken)) {
			return err
		}
	}
	return nil
}
