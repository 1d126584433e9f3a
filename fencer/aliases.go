package fencer

import (
	"github.com/seckill/reconciler/compensator"
	"github.com/seckill/reconciler/reservation"
)

// The kinds of tasks that fencing opens. Package reservation describes them.
//
// Deprecated: use the constants of package reservation.
const (
	TaskReleaseStorm      = reservation.TaskReleaseStorm
	TaskPostgresChanged   = reservation.TaskPostgresChanged
	TaskFenceNotReady     = reservation.TaskFenceNotReady
	TaskInvariantBroken   = reservation.TaskInvariantBroken
	TaskOrderAfterRelease = reservation.TaskOrderAfterRelease
)

// The gate and its types are in package compensator, which calls it.
type (
	// Gate is [compensator.FenceGate].
	//
	// Deprecated: use that name.
	Gate = compensator.FenceGate
	// Fenced is [compensator.Fenced].
	//
	// Deprecated: use that name.
	Fenced = compensator.Fenced
	// ClaimStore is [compensator.ClaimStore].
	//
	// Deprecated: use that name.
	ClaimStore = compensator.ClaimStore
	// ScopedClaimStore is [compensator.ScopedClaimStore].
	//
	// Deprecated: use that name.
	ScopedClaimStore = compensator.ScopedClaimStore
	// NotReadyError is [compensator.NotReadyError].
	//
	// Deprecated: use that name.
	NotReadyError = compensator.NotReadyError
	// MaxRelease is [compensator.MaxRelease].
	//
	// Deprecated: use that name.
	MaxRelease = compensator.MaxRelease
	// ReleaseUse is [compensator.ReleaseUse].
	//
	// Deprecated: use that name.
	ReleaseUse = compensator.ReleaseUse
	// Stock is [compensator.Stock].
	//
	// Deprecated: use that name.
	Stock = compensator.Stock
	// Reserved is [compensator.Reserved].
	//
	// Deprecated: use that name.
	Reserved = compensator.Reserved
)
