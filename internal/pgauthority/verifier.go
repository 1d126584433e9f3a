package pgauthority

import (
	"cmp"
	"context"

	"github.com/seckill/reconciler/internal/required"
	"github.com/seckill/reconciler/reservation"
)

// Verifier checks PostgreSQL's authority for everything but the workers. Unlike their [Guard] it remembers nothing
// between calls, so its callers never wait for each other. It is safe for concurrent use.
type Verifier struct {
	postgres Postgres
	redis    Redis
}

// VerifierDeps are what a [Verifier] needs. All are required.
type VerifierDeps struct {
	Postgres Postgres
	Redis    Redis
}

// NewVerifier fails if a dependency is missing.
func NewVerifier(d VerifierDeps) (*Verifier, error) {
	if err := required.Fields(d); err != nil {
		return nil, err
	}
	return &Verifier{postgres: d.Postgres, redis: d.Redis}, nil
}

// guard returns a guard that has seen no server yet.
func (v *Verifier) guard() *Guard { return &Guard{Postgres: v.postgres, Redis: v.redis} }

// MayMoveStock is [Guard.MayMoveStock].
func (v *Verifier) MayMoveStock(ctx context.Context, scopes []reservation.Scope) error {
	return v.guard().MayMoveStock(ctx, scopes)
}

// Check is [Guard.Check].
func (v *Verifier) Check(ctx context.Context, scopes []reservation.Scope) (IdentityCheck, error) {
	return v.guard().Check(ctx, scopes)
}

// MayCompare is the check before orders are counted, and changes nothing. unknown has, for each scope, why its authority record
// could not be read. While the shop may make orders that the view does not show, no reconciliation is right.
// Errors: [*FenceNotReadyError], [ErrOtherServer].
func (v *Verifier) MayCompare(ctx context.Context, scopes []reservation.Scope) (unknown []error, err error) {
	records, err := v.postgres.ReadAuthorityRecords(ctx, v.redis, scopes)
	if err = cmp.Or(err, records.Err()); err != nil {
		return nil, err
	}
	replaced, err := v.postgres.ReplacedOrderTables(ctx)
	if err != nil {
		return nil, err
	}
	if len(replaced) > 0 {
		return nil, &FenceNotReadyError{Problems: replaced}
	}
	for _, r := range records.Readings {
		unknown = append(unknown, r.Err)
	}
	return unknown, nil
}

// Verify is the check before work that releases no unit, such as a new sale or a transfer. It changes nothing, and
// returns [ErrOtherServer] if any live scope is known to belong to another server.
func (v *Verifier) Verify(ctx context.Context) error {
	scopes, err := v.postgres.LiveScopes(ctx)
	if err != nil {
		return err
	}
	return v.VerifyIn(ctx, scopes)
}

// VerifyIn is [Verifier.Verify] by the authority records of some scopes.
func (v *Verifier) VerifyIn(ctx context.Context, scopes []reservation.Scope) error {
	records, err := v.postgres.ReadAuthorityRecords(ctx, v.redis, scopes)
	return cmp.Or(err, records.Err())
}
