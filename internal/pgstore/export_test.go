package pgstore

import "context"

// CheckIdentity is the part of [Store.CheckScopes] that needs no Redis.
func (s *Store) CheckIdentity(ctx context.Context, seenElsewhere ...Identity) (IdentityCheck, error) {
	return s.compareIdentity(ctx, seenElsewhere, nil)
}

// CheckBeside is [Store.CheckScopes] without the notes.
func (s *Store) CheckBeside(ctx context.Context, w Witness, name string, keep bool) (IdentityCheck, error) {
	return s.checkBeside(ctx, w, name, keep, nil)
}
