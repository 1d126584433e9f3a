package pgstore

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// ErrNoWitness says that the sighting of PostgreSQL outside of it cannot be read
// or kept. What PostgreSQL remembers of itself goes back with a restore, so
// nothing moves stock without one.
var ErrNoWitness = errors.New("the sighting of PostgreSQL outside of it is not to be had, and without it a restore goes unnoticed")

// Witness keeps, outside of PostgreSQL, what was last seen of a server under its
// name; "" stands for nothing.
type Witness interface {
	Sighting(ctx context.Context, server string) (string, error)
	// SetSighting keeps a sighting in the place of the one that was read, before.
	// Where another one is kept by now, the further one of one history stays.
	SetSighting(ctx context.Context, server, before, sighting string) error
}

// checkWithWitness is compareIdentity with the sighting that a witness has of
// the server of that name, which is renewed with keep: where another server has
// come in its place, under that one's name too, since whoever starts from now on
// knows no other. A sighting that cannot be read leaves everything as it is: the
// row that is renewed without it could be the one that would have told.
// [ErrNoWitness].
func (s *Store) checkWithWitness(ctx context.Context, w Witness, name string, keep bool, also func(pgx.Tx) error) (IdentityCheck, error) {
	var seen []Identity
	kept, err := w.Sighting(ctx, name)
	if err == nil && kept != "" {
		var before Identity
		before, err = ParseIdentity(kept)
		seen = append(seen, before)
	}
	if err != nil {
		return IdentityCheck{}, fmt.Errorf("%w: read it: %w", ErrNoWitness, err)
	}
	check, err := s.compareIdentity(ctx, seen, also)
	if err != nil || !keep {
		return check, err
	}
	sighting := check.Identity.Encode()
	err = w.SetSighting(ctx, name, kept, sighting)
	if check.Server != name {
		err = errors.Join(err, w.SetSighting(ctx, check.Server, "", sighting))
	}
	if err != nil {
		return check, fmt.Errorf("%w: keep it: %w", ErrNoWitness, err)
	}
	return check, nil
}
