package rebuild

import (
	"context"
	"fmt"

	"github.com/seckill/reconciler/internal/stores/pgstore"
)

// Overrides are the refusals that an operator has overruled. Each is audited.
type Overrides struct {
	// IgnoreBacklog rebuilds although the consumer group has not passed all messages from before the loss.
	IgnoreBacklog bool
	// DiscardKeys deletes the keys that a lost bucket still has.
	DiscardKeys bool
}

// applyOverrides comes after the wait, in which the consumer may still need the surviving keys.
func (r *run) applyOverrides(ctx context.Context) error {
	if r.ignoredLag > 0 {
		if err := r.auditLost(ctx, "rebuild_backlog_ignored", map[string]any{"backlog": r.ignoredLag}); err != nil {
			return err
		}
	}
	if !r.DiscardKeys || len(r.plan.lost()) == 0 {
		return nil
	}
	if err := r.auditLost(ctx, "rebuild_keys_discarded", nil); err != nil {
		return err
	}
	if err := r.Redis.DiscardKeys(ctx, r.plan.lost()); err != nil {
		return fmt.Errorf("delete the surviving keys: %w", err)
	}
	return nil
}

func (r *run) auditLost(ctx context.Context, action string, detail map[string]any) error {
	var entries []pgstore.AuditEntry
	for _, scope := range r.plan.lost() {
		entries = append(entries, pgstore.AuditEntry{Actor: r.actor, Action: action, Scope: scope.Tag(), Reason: r.reason, Detail: detail})
	}
	return r.Postgres.AuditEach(ctx, entries)
}
