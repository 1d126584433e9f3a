package authority

import (
	"context"
	"errors"

	"github.com/seckill/reconciler/reservation"
)

// ErrTaken says that a note has come to name a third server since it was read.
var ErrTaken = errors.New("another server has taken the scope meanwhile")

// Change puts a note in the place of what was read.
type Change struct {
	Scope  reservation.Scope
	Before Reading
	Note   Note
}

// Keeper keeps the notes: Redis. Each method has one result for each scope.
type Keeper interface {
	Notes(ctx context.Context, scopes []reservation.Scope) []Reading
	// RenewNotes changes no note that is taken: [ErrTaken].
	RenewNotes(ctx context.Context, changes []Change) []error
	// ForceNotes overwrites whatever is there, in either mode: a person asks for it.
	ForceNotes(ctx context.Context, changes []Change) []error
}
