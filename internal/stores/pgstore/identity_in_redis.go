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

// Witness saves a server's last identity outside PostgreSQL.
type Witness interface {
	SavedIdentity(ctx context.Context, server string) (string, error)
	// SaveIdentity replaces before. If that has changed meanwhile, the later of the two stays.
	SaveIdentity(ctx context.Context, server, before, identity string) error
}

// checkWithWitness is compareIdentity with the identity that the witness has saved. With keep, it
// saves the new one, under both names if the server was replaced. If the witness cannot be read,
// nothing is changed: updating the row could erase the only sign of a restore.
func (s *Store) checkWithWitness(ctx context.Context, w Witness, name string, keep bool, also func(pgx.Tx) error) (IdentityCheck, error) {
	var seen []Identity
	kept, err := w.SavedIdentity(ctx, name)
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
	identity := check.Identity.Encode()
	err = w.SaveIdentity(ctx, name, kept, identity)
	if check.Server != name {
		err = errors.Join(err, w.SaveIdentity(ctx, check.Server, "", identity))
	}
	if err != nil {
		return check, fmt.Errorf("%w: save it: %w", ErrNoWitness, err)
	}
	return check, nil
}
