package daemon

import (
	"context"

	"github.com/seckill/reconciler/internal/stores/mode"
)

// Mode is the mode in force and the reason for it.
func (d *Daemon) Mode(ctx context.Context) mode.State { return d.Stores.Mode.Now(ctx) }

// SwitchMode switches every instance between act and observe.
func (d *Daemon) SwitchMode(ctx context.Context, to, actor, reason string) (mode.State, error) {
	return d.Stores.Mode.Set(ctx, to, actor, reason)
}

// MayChange returns a [*mode.ObserveError] while the mode is observe.
func (d *Daemon) MayChange(ctx context.Context) error { return d.Stores.Mode.Permit(ctx) }

// Refusal returns an error while a person has switched to observe.
func (d *Daemon) Refusal(ctx context.Context) error { return d.Stores.Mode.Refusal(ctx) }

func (d *Daemon) modeChanged(now mode.State) {
	if d.working.Load() != nil {
		d.supervisor.Status("working, mode " + now.Mode())
	}
}
