package sales

import (
	"context"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// AwaitDurability waits until a change of the scopes has reached the connected replicas, and whatever else the settings
// ask for. It returns a warning for each master where it has not. Call it once the whole change is applied, so that
// a slow replica delays no part of it.
func (m *Manager) AwaitDurability(ctx context.Context, scopes []reservation.Scope) (warnings []texts.Text) {
	c := m.settings().Redis

	for _, d := range m.redis.AwaitDurability(ctx, scopes, c.WaitReplicas, c.WaitAOF, c.WaitTimeout) {
		switch {
		case d.Err != nil:
			warnings = append(warnings, texts.Say("warning.unconfirmed", "error", d.Err))
		case d.Replicas < int64(d.Wanted):
			warnings = append(warnings, texts.Say("warning.few_replicas", "confirmed", d.Replicas, "wanted", d.Wanted, "node", d.Node, "time", c.WaitTimeout))
		case c.WaitAOF && !d.Local:
			warnings = append(warnings, texts.Say("warning.not_on_disk", "node", d.Node, "time", c.WaitTimeout))
		}
	}

	return warnings
}
