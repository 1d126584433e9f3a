package compensator

import (
	"context"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/reservation"
)

// NotReadyError means that nothing may be released now.
type NotReadyError struct {
	Kind string // of the task that says so
	Err  error
	// Only, if not empty, are the scopes that it concerns. The gate is ready for the others that were asked about.
	Only []reservation.Scope
}

func (e *NotReadyError) Error() string { return e.Kind + ": " + e.Err.Error() }

// Unwrap is the reason.
func (e *NotReadyError) Unwrap() error { return e.Err }

// Ready returns nil if units may be released now. After that, the loss of any earlier claim is detected.
func (g *FenceGate) Ready(ctx context.Context) error { return g.Claims.ReadyToRelease(ctx) }

// ReadyIn is [FenceGate.Ready] for releases in these scopes.
func (g *FenceGate) ReadyIn(ctx context.Context, scopes []reservation.Scope) error {
	if scoped, ok := g.Claims.(ScopedClaimStore); ok {
		return scoped.ReadyToReleaseIn(ctx, scopes)
	}
	return g.Ready(ctx)
}

// recheckIdentity checks PostgreSQL's identity after the fence and before Redis acts on it. A restore that
// loses the fence then also loses this check, which gives it away.
func (g *FenceGate) recheckIdentity(ctx context.Context, fenced *Fenced, tally *pass.Tally) {
	if len(fenced.Won)+len(fenced.Lost) == 0 {
		return
	}
	if err := g.ReadyIn(ctx, pass.ScopesOf(append(slices.Clip(fenced.Won), fenced.Lost...))); err != nil {
		tally.Failed(fmt.Errorf("nothing that was fenced is released: %w", err))
		fenced.Unknown = slices.Concat(fenced.Unknown, fenced.Won, fenced.Lost)
		fenced.Won, fenced.Lost = nil, nil
	}
}
