package monitor

import (
	"context"
	"slices"

	"github.com/seckill/reconciler/internal/worker"
)

// markSilentGroups sets [worker.Group].Silent. PostgreSQL is asked only if that would leave buyers unserved, so a group
// that works through a backlog costs no query.
func (m *Monitor) markSilentGroups(ctx context.Context, waits worker.Waits) error {
	suspects := suspectedGroups(waits)
	if len(suspects) == 0 {
		return nil
	}

	answered, err := m.stores.Postgres.ActivitiesAnswered(ctx, worker.SilencePatience)
	if err != nil {
		return err
	}

	for _, i := range suspects {
		waits.Groups[i].Silent = !slices.ContainsFunc(answered, func(activityID string) bool {
			return activityID == "" || m.stores.Evidence.GroupOf(activityID) == i
		})
	}

	return nil
}

// suspectedGroups returns the indexes of the groups with members whose buyers are unserved if the group is silent.
func suspectedGroups(waits worker.Waits) (suspects []int) {
	silent := slices.Clone(waits.Groups)
	for i := range silent {
		silent[i].Silent = true
	}

	for _, w := range waits.Waits {
		if w.Unserved(silent, 0) && !silent[w.Group].Empty() && !slices.Contains(suspects, w.Group) {
			suspects = append(suspects, w.Group)
		}
	}

	return suspects
}
