package fencer

import (
	"github.com/seckill/reconciler/compensator"
	"github.com/seckill/reconciler/reservation"
)

// The kinds of tasks that fencing opens. Package reservation describes them.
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
	Gate = compensator.FenceGate
	// Fenced is [compensator.Fenced].
	Fenced = compensator.Fenced
	// ClaimStore is [compensator.ClaimStore].
	ClaimStore = compensator.ClaimStore
	// ScopedClaimStore is [compensator.ScopedClaimStore].
	ScopedClaimStore = compensator.ScopedClaimStore
	// NotReadyError is [compensator.NotReadyError].
	NotReadyError = compensator.NotReadyError
	// MaxRelease is [compensator.MaxRelease].
	MaxRelease = compensator.MaxRelease
	// ReleaseUse is [compensator.ReleaseUse].
	ReleaseUse = compensator.ReleaseUse
	// Stock is [compensator.Stock].
	Stock = compensator.Stock
	// Reserved is [compensator.Reserved].
	Reserved = compensator.Reserved
)
