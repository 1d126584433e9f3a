package authority

import (
	"errors"
	"strings"

	"github.com/seckill/reconciler/reservation"
)

// ErrOtherServer means that Redis names another PostgreSQL for a scope, or that
// this one subscribes to another. Orders that are made there cannot be seen here.
var ErrOtherServer = errors.New("this PostgreSQL is not the one that decides")

// ErrPostgresChanged means that claims may be lost. No stock moves until they are made again.
var ErrPostgresChanged = errors.New("PostgreSQL was replaced or went back in time, and its lost claims have not been fenced again: wait for the daemon, or run `reconciler run --once`")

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
