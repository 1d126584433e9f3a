package pgstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/authority"
	"github.com/seckill/reconciler/reservation"
)

// ErrOtherServer means that Redis names another PostgreSQL for a scope, or that
// this one subscribes to another. Orders that are made there cannot be seen here.
var ErrOtherServer = errors.New("this PostgreSQL is not the one that decides")

// errServerSwapped says that two statements of one check met different servers.
var errServerSwapped = fmt.Errorf("%w: another server answered in the middle of a check; the check will be repeated", ErrUnavailable)

// ScopeWitness is Redis, which remembers PostgreSQL's identity and each scope's note.
type ScopeWitness interface {
	Witness
	authority.Keeper
}

// ServerAndNotes is this server and the notes in which scopes name the server that decides them.
type ServerAndNotes struct {
	Name     string // the system identifier and the name of the database
	Server   authority.Server
	Scopes   []reservation.Scope
	Readings []authority.Reading // one for each scope

	claimsFile uint32
	// excluded: a task says that a note named another server. It holds even if
	// Redis loses that note.
	excluded bool
	// subscribed: the claims arrive by logical replication.
	subscribed bool
}

// describeServer fills in what PostgreSQL says about itself.
func describeServer(ctx context.Context, db querier) (n ServerAndNotes, err error) {
	err = db.QueryRow(ctx, `
		SELECT `+serverNameSQL+`, (SELECT system_identifier FROM pg_control_system()),
		       (SELECT oid FROM pg_database WHERE datname = current_database()), timeline,
		       coalesce((SELECT designation FROM seckill.server_designation), ''),
		       pg_relation_filenode('seckill.reservation_claim'), `+subscribedSQL+`,
		       EXISTS (SELECT FROM seckill.manual_task WHERE kind = $1 AND cause = $2 AND state IN ('open', 'approved'))
		FROM seckill.wal_state()`, reservation.TaskPostgresChanged, authority.CauseOtherServer).
		Scan(&n.Name, &n.Server.System, &n.Server.Database, &n.Server.Timeline, &n.Server.Designation, &n.claimsFile, &n.subscribed, &n.excluded)
	return n, err
}

// ReadNotes asks which server this is, and reads the notes of the scopes. It changes nothing.
func (s *Store) ReadNotes(ctx context.Context, keeper authority.Keeper, scopes []reservation.Scope) (ServerAndNotes, error) {
	// The server first: whoever sees a designation then also sees its notes.
	n, err := describeServer(ctx, s.pool)
	if err != nil {
		return ServerAndNotes{}, failed("ask which PostgreSQL this is", err)
	}
	n.Scopes, n.Readings = scopes, keeper.Notes(ctx, scopes)
	return n, nil
}

// ReadLiveNotes is [Store.ReadNotes] for all live scopes.
func (s *Store) ReadLiveNotes(ctx context.Context, keeper authority.Keeper) (ServerAndNotes, error) {
	scopes, err := s.LiveScopes(ctx)
	if err != nil {
		return ServerAndNotes{}, err
	}
	return s.ReadNotes(ctx, keeper, scopes)
}

// MustDecide returns [ErrOtherServer] if a live scope is known to belong to another server. It
// guards work that releases no unit, and changes nothing.
func (s *Store) MustDecide(ctx context.Context, keeper authority.Keeper) error {
	n, err := s.ReadLiveNotes(ctx, keeper)
	if err != nil {
		return err
	}
	return n.Err()
}

// Objection says why this server may not decide, or is empty.
func (n ServerAndNotes) Objection() string {
	if n.subscribed {
		return "its claims arrive by logical replication, and a fence made here stops no order on the publisher"
	}
	for i, r := range n.Readings {
		if r.Excludes(n.Server) {
			return fmt.Sprintf("Redis names %s for scope %s, and this is %s", r.Names(), n.Scopes[i], n.Server)
		}
	}
	if n.excluded {
		return "Redis has named another server, and nobody has designated this one since"
	}
	return ""
}

// Remedy says what a person does about an objection.
func (n ServerAndNotes) Remedy() string {
	if n.subscribed {
		return "name the publisher in postgres.url, or finish the switch and drop the subscription (docs/postgres.md)"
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

// ScopeCheck says what [Store.CheckScopes] is to do.
type ScopeCheck struct {
	Scopes []reservation.Scope
	Name   string // under which the identity is saved; empty: this server's name
	Keep   bool   // save the identity and renew the notes
}

// CheckScopes comes before every release. It compares the server with the scopes' notes, and then
// with its earlier identities. See docs/postgres.md.
//
// A logical subscriber, or a server that a note excludes, is [ErrOtherServer] and leaves no trace
// in Redis. If claims may be missing, the task postgres_changed is committed before the notes are
// renewed, so that a new note never hides it. [ErrNoWitness] means that only the reachable scopes
// were done.
func (s *Store) CheckScopes(ctx context.Context, w ScopeWitness, c ScopeCheck) (IdentityCheck, error) {
	n, err := s.ReadNotes(ctx, w, c.Scopes)
	if err != nil {
		return IdentityCheck{}, err
	}
	return s.CheckNotes(ctx, w, n, c)
}

// CheckNotes is [Store.CheckScopes] for notes that were just read.
func (s *Store) CheckNotes(ctx context.Context, w ScopeWitness, n ServerAndNotes, c ScopeCheck) (_ IdentityCheck, err error) {
	if err := n.Err(); err != nil {
		defer s.pool.Reset() // the address may lead to the right server by now
		return IdentityCheck{}, errors.Join(err, s.reportOtherServer(ctx, n))
	}
	var due renewal
	if c.Keep {
		if due, err = s.planRenewal(ctx, n); err != nil {
			return IdentityCheck{}, err
		}
	}
	check, err := s.checkWithWitness(ctx, w, cmp.Or(c.Name, n.Name), c.Keep, func(tx pgx.Tx) error {
		if err := stillServer(ctx, tx, n.Server); err != nil {
			return err
		}
		return due.report(ctx, tx)
	})
	if err != nil {
		return check, err
	}
	if err := cmp.Or(due.write(ctx, w), n.Unread()); err != nil {
		return check, fmt.Errorf("%w: %w", ErrNoWitness, err)
	}
	return check, nil
}

func stillServer(ctx context.Context, tx pgx.Tx, server authority.Server) error {
	now, err := describeServer(ctx, tx)
	if err == nil && now.Server != server {
		return errServerSwapped
	}
	return err
}

// reportOtherServer opens the task that only a designation ends. A subscriber gets none: the
// row would collide with a replicated one and stop the subscription.
func (s *Store) reportOtherServer(ctx context.Context, n ServerAndNotes) error {
	if n.excluded || n.subscribed {
		return nil
	}
	return s.write(ctx, "open the task for it", func(tx pgx.Tx) error {
		// The lock waits for a designation under way, whose notes may be what was read.
		if err := lockIdentity(ctx, tx); err != nil {
			return err
		}
		if err := stillServer(ctx, tx, n.Server); err != nil {
			return err
		}
		return reportTasks(ctx, tx, []reservation.TaskReport{{
			Kind: reservation.TaskPostgresChanged, Cause: authority.CauseOtherServer, Count: 1, Sample: []string{n.Objection()},
		}})
	})
}
