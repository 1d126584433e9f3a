// Package pgauthority verifies that the connected PostgreSQL is authoritative before stock moves (docs/operate/postgres.md).
//
// A database cannot know that the shop has moved to another one, or that it has lost claims. So Redis keeps a [Record] for
// each bucket, and the server's last [Identity]. The [Guard] compares them with the connected server. The workers share
// one guard. Repairs, approvals, reselling and commands ask through the [Verifier].
package pgauthority

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// Postgres is what the guard asks PostgreSQL. The transactions are those of package pgstore.
type Postgres interface {
	Claims
	worker.Tasks
	LiveScopes(ctx context.Context) ([]reservation.Scope, error)
	// FenceReady returns a [*FenceNotReadyError] unless every order table has the trigger and its backfill.
	FenceReady(ctx context.Context) error
	ReplacedOrderTables(ctx context.Context) ([]string, error)
	ReadAuthorityRecords(ctx context.Context, keeper Keeper, scopes []reservation.Scope) (ServerAndRecords, error)
	ReportOtherServer(ctx context.Context, n ServerAndRecords) error
	NewestFences(ctx context.Context, n ServerAndRecords) ([]ScopeFences, error)
	// CompareIdentity stores the server's identity. In the same transaction it halts releases if that does not
	// follow from those seen before, or if there are doubts.
	CompareIdentity(ctx context.Context, server Server, seen []Identity, doubts []reservation.TaskReport) (IdentityCheck, error)
}

// Redis remembers what a restore of PostgreSQL cannot undo: its identity, each scope's authority record, and what was released.
type Redis interface {
	Witness
	Keeper
	Released
}

// Guard answers what may be done on the word of this PostgreSQL. It is safe for concurrent use.
type Guard struct {
	Postgres Postgres
	Redis    Redis
	// Observes, if set, says when nothing is to be written to Redis.
	Observes worker.Observing
	// LastServer names the server and database of the last check. The next one reads the identity that Redis has
	// under that name, and so notices a server that was swapped meanwhile. Empty: the name of the server at hand.
	LastServer string
	// Waiting, if set, picks the scopes that have not been fenced again since the open changes were last reported.
	// Without it, all wait until the halt has ended.
	Waiting func(changes map[int64]time.Time, scopes []reservation.Scope) []reservation.Scope

	mu sync.Mutex // one check at a time; it guards LastServer

	neverFenced sync.Map // the scopes that wait for [Guard.FenceNewScopes]
}

// MayMoveStock is the check before a unit is released, returned or restored. Call it after reading the claims that
// the move relies on: once it has succeeded, the loss of any earlier claim will be noticed.
// Errors: [*FenceNotReadyError], [ErrOtherServer], [ErrPostgresChanged], [ErrNoWitness].
func (g *Guard) MayMoveStock(ctx context.Context, scopes []reservation.Scope) error {
	if err := g.Postgres.FenceReady(ctx); err != nil {
		return err
	}
	check, err := g.FenceAndCheck(ctx, scopes)
	if err != nil || !check.Halted {
		return err
	}
	waiting := scopes
	if g.Waiting != nil {
		waiting = g.Waiting(check.Changes, scopes)
	}
	switch len(waiting) {
	case len(scopes):
		return ErrPostgresChanged
	case 0:
		return nil
	default:
		return &PartlyRefencedError{waiting}
	}
}

// Check compares the server with the scopes' authority records, and then with its earlier identities. A pass begins with it.
//
// A logical subscriber, or a server that an authority record excludes, is [ErrOtherServer] and leaves no trace in Redis.
// If claims may be missing, the task postgres_changed is committed before the authority records are renewed, so that a new authority record
// never hides it. [ErrNoWitness] means that only the reachable scopes were done.
func (g *Guard) Check(ctx context.Context, scopes []reservation.Scope) (IdentityCheck, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	records, err := g.Postgres.ReadAuthorityRecords(ctx, g.Redis, scopes)
	if err != nil {
		return IdentityCheck{}, err
	}
	return g.checkRecords(ctx, records, !g.Observes.Now(ctx))
}

// FenceAndCheck is [Guard.Check], but first fences the releases of scopes without an authority record. So a command also works where
// no daemon has run yet.
func (g *Guard) FenceAndCheck(ctx context.Context, scopes []reservation.Scope) (IdentityCheck, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	write := !g.Observes.Now(ctx)
	records, err := g.Postgres.ReadAuthorityRecords(ctx, g.Redis, scopes)
	if err != nil {
		return IdentityCheck{}, err
	}
	fences := Fences{Claims: g.Postgres, Released: g.Redis, First: true}
	for i, record := range records.Readings {
		if write && record.NeverFenced() && records.Err() == nil {
			g.mu.Unlock() // a large sale takes long, and the checks of the others must not wait for it
			err := fences.RestoreAndReport(ctx, records.Scopes[i], g.Postgres)
			g.mu.Lock()
			if err != nil {
				return IdentityCheck{}, err
			}
			records.Readings[i].Released = false
		}
	}
	return g.checkRecords(ctx, records, write)
}

// AwaitsFencing reports whether a check has found the scope [Reading.NeverFenced].
func (g *Guard) AwaitsFencing(scope reservation.Scope) bool {
	_, waits := g.neverFenced.Load(scope)
	return waits
}

// FenceNewScopes fences the scopes that await it one by one, so that none holds up another.
func (g *Guard) FenceNewScopes(ctx context.Context) (err error) {
	for key := range g.neverFenced.Range {
		scope, _ := key.(reservation.Scope)
		_, failure := g.FenceAndCheck(ctx, []reservation.Scope{scope})
		err = cmp.Or(err, failure)
	}
	return err
}

// checkRecords is [Guard.Check] for notes that were just read. With write it saves the identity and renews the authority records.
func (g *Guard) checkRecords(ctx context.Context, records ServerAndRecords, write bool) (IdentityCheck, error) {
	if err := records.Err(); err != nil {
		return IdentityCheck{}, errors.Join(err, g.Postgres.ReportOtherServer(ctx, records))
	}
	for i, record := range records.Readings {
		if write && record.NeverFenced() {
			g.neverFenced.Store(records.Scopes[i], true)
		} else {
			g.neverFenced.Delete(records.Scopes[i])
		}
	}
	var due Renewal
	if write {
		fences, err := g.Postgres.NewestFences(ctx, records)
		if err != nil {
			return IdentityCheck{}, err
		}
		due = records.PlanRenewal(fences)
	}
	check, err := g.checkIdentity(ctx, records, due.Doubts, write)
	if err != nil {
		return check, err
	}
	if err := cmp.Or(due.write(ctx, g.Redis), records.Unread()); err != nil {
		return check, fmt.Errorf("%w: %w", ErrNoWitness, err)
	}
	return check, nil
}

// checkIdentity compares the server with the identity that Redis has saved. With write it saves the new one, under
// both names if the server was replaced. If Redis cannot be read, nothing is changed: updating PostgreSQL's own
// record could erase the only sign of a restore.
func (g *Guard) checkIdentity(ctx context.Context, records ServerAndRecords, doubts []reservation.TaskReport, write bool) (IdentityCheck, error) {
	name := cmp.Or(g.LastServer, records.Name)
	var seen []Identity
	saved, err := g.Redis.SavedIdentity(ctx, name)
	if err == nil && saved != "" {
		var before Identity
		before, err = ParseIdentity(saved)
		seen = append(seen, before)
	}
	if err != nil {
		return IdentityCheck{}, fmt.Errorf("%w: read it: %w", ErrNoWitness, err)
	}
	check, err := g.Postgres.CompareIdentity(ctx, records.Server, seen, doubts)
	if err != nil {
		return check, err
	}
	g.LastServer = check.Server
	if !write {
		return check, nil
	}
	identity := check.Identity.Encode()
	err = g.Redis.SaveIdentity(ctx, name, saved, identity)
	if check.Server != name {
		err = errors.Join(err, g.Redis.SaveIdentity(ctx, check.Server, "", identity))
	}
	if err != nil {
		return check, fmt.Errorf("%w: save it: %w", ErrNoWitness, err)
	}
	return check, nil
}

// ErrOtherServer means that Redis names another PostgreSQL for a scope, or that
// this one subscribes to another. Orders that are made there cannot be seen here.
var ErrOtherServer = errors.New("this PostgreSQL server is not authoritative")

// ErrPostgresChanged means that claims may be lost. No stock moves until they are made again.
var ErrPostgresChanged = errors.New("PostgreSQL has changed, and the released reservations have not been fenced again: wait for the daemon, or run `reconciler run --once`")

// PartlyRefencedError is an [ErrPostgresChanged] that concerns only some of the scopes in question. The others have
// passed every check.
type PartlyRefencedError struct{ Waiting []reservation.Scope }

func (e *PartlyRefencedError) Error() string { return ErrPostgresChanged.Error() }

// Unwrap is [ErrPostgresChanged].
func (e *PartlyRefencedError) Unwrap() error { return ErrPostgresChanged }

// ErrNoWitness means that PostgreSQL's identity cannot be read from Redis or saved there. A
// restored PostgreSQL cannot tell by itself that it went back, so no stock moves.
var ErrNoWitness = errors.New("cannot keep PostgreSQL's identity in Redis; releases wait, since a restored database would go undetected")

// FenceNotReadyError says why nothing may be released: the order trigger is not
// in place, or order_evidence cannot be trusted.
type FenceNotReadyError struct{ Problems []string }

func (e *FenceNotReadyError) Error() string {
	return "the order fence is not in place: " + strings.Join(e.Problems, "; ")
}

// ViewSuspended reports whether the error only says that the order view is suspended for a schema change.
func ViewSuspended(err error) bool {
	e, is := errors.AsType[*FenceNotReadyError](err)
	return is && len(e.Problems) == 1 && strings.HasPrefix(e.Problems[0], "the view seckill.order_evidence was taken off")
}
