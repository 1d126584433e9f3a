package lifecycle

import (
	"context"
	"errors"
	"fmt"

	"github.com/seckill/reconciler/reservation"
)

// setCurrent makes the version the one in force for its activity, unless a
// newer one is.
func (m *Manager) setCurrent(ctx context.Context, v reservation.Version) error {
	key := reservation.CurrentVersionKey(v.ActivityID)
	if err := m.Redis.RaiseVersion(ctx, key, v.Version, v.EndsAt.Add(currentVersionKept)); err != nil {
		return fmt.Errorf("set the current version of activity %s: %w", v.ActivityID, err)
	}
	return m.Registry.NoteCurrent(ctx, v.ActivityID, v.Version)
}

// KeepCurrent makes those versions current again that a failover of Redis took back:
// gateways would look for the sale in a version that is closed. The registry notes a
// version after Redis has it, so that one that is ahead means just that. Without change it
// only looks. It returns what was behind, also beside an error.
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
				if err := m.Registry.MustDecide(ctx, m.Redis); err != nil {
					return behind, err
				}
				err = m.setCurrent(ctx, v)
			}
		}
		errs = append(errs, err)
	}
	return behind, errors.Join(errs...)
}
