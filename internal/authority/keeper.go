package authority

import (
	"context"
	"errors"

	"github.com/seckill/reconciler/reservation"
)

// ErrTaken means that another server wrote the note after it was read.
var ErrTaken = errors.New("another server has taken the scope meanwhile")

// Change replaces a note.
type Change struct {
	Scope  reservation.Scope
	Before Reading
	Note   Note
}

// Keeper keeps the notes: Redis. Each method has one result for each scope.
type Keeper interface {
	Notes(ctx context.Context, scopes []reservation.Scope) []Reading
	// RenewNotes fails with [ErrTaken] where another server came first.
	RenewNotes(ctx context.Context, changes []Change) []error
	// ForceNotes overwrites whatever is there, in either mode: a person asks for it.
	ForceNotes(ctx context.Context, changes []Change) []error
}
