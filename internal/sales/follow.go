package sales

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/seckill/reconciler/reservation"
)

// FollowOwners takes over the states and times that the shop's own tool has written into imported versions, and returns
// how many versions had changed. An empty id matches all. What cannot be taken over is left to the comparisons.
func (m *Manager) FollowOwners(ctx context.Context, activityID, skuID, actor string) (followed int, err error) {
	versions, err := m.Registry.ImportedVersions(ctx, activityID, skuID)
	if err != nil {
		return 0, err
	}
	versions = slices.DeleteFunc(versions, func(v reservation.ImportedVersion) bool {
		return v.NoOwner || !slices.ContainsFunc(v.Buckets, func(b reservation.ImportedBucket) bool { return b.State != reservation.ScopeClosed })
	})
	changes, unread := m.Redis.OwnerChanges(ctx, versions)
	for i, c := range changes {
		if len(c.Buckets) == 0 && c.EndsMS == 0 {
			continue
		}
		failure := m.Registry.FollowOwner(ctx, versions[i], c, actor)
		if err = errors.Join(err, failure); failure == nil {
			followed++
		}
	}
	return followed, errors.Join(err, cmp.Or(unread...))
}
