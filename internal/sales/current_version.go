package sales

import (
	"context"
	"errors"
	"fmt"

	"github.com/seckill/reconciler/internal/authority"
	"github.com/seckill/reconciler/reservation"
)

// setCurrent makes the version the one in force for its activity, unless a
// newer one is.
func (m *Manager) setCurrent(ctx context.Context, v reservation.Version) error {
	key := m.Redis.Keys().CurrentVersion(v.ActivityID)
	if err := m.Redis.RaiseVersion(ctx, key, v.Version, v.EndsAt.Add(currentVersionKept)); err != nil {
		return fmt.Errorf("set the current version of activity %s: %w", v.ActivityID, err)
	}
	return m.Registry.NoteCurrent(ctx, v.ActivityID, v.Version)
}

// KeepCurrent restores current_version after a failover has rolled it back. Otherwise gateways would look for the sale
// in a closed version. The registry is written after Redis, so it is ahead only after such a failover. KeepCurrent
// returns the versions that were behind, and restores them only if change is set.
func (m *Manager) KeepCurrent(ctx context.Context, change bool) (behind []reservation.Version, err error) {
	noted, err := m.Registry.CurrentVersions(ctx, currentVersionKept)
	if err != nil {
		return nil, err
	}
	var errs []error
	for _, v := range noted {
		current, known, err := m.Redis.CurrentVersion(ctx, v.ActivityID)
		if err == nil && (!known || current < v.Version) {
			behind = append(behind, v)
			if change {
				// An outdated registry may name a version that has a successor.
				if err := authority.New(m.Registry, m.Redis).MayChange(ctx); err != nil {
					return behind, err
				}
				err = m.setCurrent(ctx, v)
			}
		}
		errs = append(errs, err)
	}
	return behind, errors.Join(errs...)
}
