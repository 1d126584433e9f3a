package daemon

import (
	"context"

	"github.com/seckill/reconciler/internal/mode"
)

// Mode is the mode in force for this process, and what it follows from.
func (d *Daemon) Mode(ctx context.Context) mode.State { return d.Stores.Mode.Now(ctx) }

// SwitchMode narrows mode act to observe, or opens it again, for every instance.
// Errors: [mode.ErrNoReason], [mode.ErrCeiling].
func (d *Daemon) SwitchMode(ctx context.Context, to, actor, reason string) (mode.State, error) {
	return d.Stores.Mode.Set(ctx, to, actor, reason)
}

// MayChange says why this process may change nothing now: a [*mode.ObserveError],
// or nil.
func (d *Daemon) MayChange(ctx context.Context) error { return d.Stores.Mode.Permit(ctx) }

// Refusal says why a change by hand is refused: a person has switched to observe.
func (d *Daemon) Refusal(ctx context.Context) error { return d.Stores.Mode.Refusal(ctx) }

// modeChanged tells the supervisor of a daemon that works.
func (d *Daemon) modeChanged(now mode.State) {
	if d.working.Load() != nil {
		d.supervisor.Status("working, mode " + now.Mode())
	}
}
