package pgstore

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// ErrNoWitness means that PostgreSQL's identity cannot be read from Redis or saved there. A
// restored PostgreSQL cannot tell by itself that it went back, so no stock moves.
var ErrNoWitness = errors.New("cannot keep PostgreSQL's identity in Redis; releases wait, since a restored database would go undetected")

// Witness stores a sighting, the last identity seen of a server, outside PostgreSQL.
type Witness interface {
	Sighting(ctx context.Context, server string) (string, error)
	// SetSighting replaces before. If that has changed meanwhile, the later of the two stays.
	SetSighting(ctx context.Context, server, before, sighting string) error
}

// checkWithWitness is compareIdentity with the witness's sighting, which it renews with keep. If
// the server was replaced, it is saved under both names. If the sighting cannot be read, nothing
// is changed: updating the row could erase the only sign of a restore.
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
		return check, fmt.Errorf("%w: save it: %w", ErrNoWitness, err)
	}
	return check, nil
}
