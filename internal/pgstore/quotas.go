package pgstore

import (
	"context"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
)

// FullVersions returns those of the versions that have as many active orders as their quota, by an exact count. One
// whose quota is not enforced now is never full.
func (s *Store) FullVersions(ctx context.Context, versions []reservation.VersionID) ([]reservation.VersionID, error) {
	return collect(ctx, s, "compare the orders with the quota", pgx.RowToStructByPos[reservation.VersionID], `
		SELECT activity_id, sku_id, activity_version FROM `+versionsInOrder+`
		WHERE seckill.quota_is_reached(activity_id, sku_id, activity_version)`, versionColumns(versions)...)
}

// fullnessLasts is for how long a count justifies fences. The wait for a lock may add as much again.
const fullnessLasts = 500 * time.Millisecond

// fullness checks [reservation.FenceRequest].OnlyIfFull during one call of [Store.Fence].
type fullness struct {
	store     *Store
	versions  []reservation.VersionID // those that the requests ask about
	full      []reservation.VersionID
	countedAt time.Time
}

func (s *Store) fullnessFor(requests []reservation.FenceRequest) *fullness {
	f := &fullness{store: s}

	for _, r := range requests {
		if v := r.Scope.VersionID(); r.OnlyIfFull && !slices.Contains(f.versions, v) {
			f.versions = append(f.versions, v)
		}
	}

	return f
}

// justified drops the requests whose version is not full now.
func (f *fullness) justified(ctx context.Context, requests []reservation.FenceRequest) ([]reservation.FenceRequest, error) {
	if len(f.versions) == 0 {
		return requests, nil
	}

	if time.Since(f.countedAt) > fullnessLasts {
		full, err := f.store.FullVersions(ctx, f.versions)
		if err != nil {
			return nil, err
		}

		f.full = full
		f.countedAt = time.Now()
	}

	return slices.DeleteFunc(slices.Clone(requests), func(r reservation.FenceRequest) bool {
		return r.OnlyIfFull && !slices.Contains(f.full, r.Scope.VersionID())
	}), nil
}

// UnknownQuotas lists the retained versions whose quota PostgreSQL does not enforce, because Redis may have more units.
func (s *Store) UnknownQuotas(ctx context.Context) ([]reservation.VersionID, error) {
	return collect(ctx, s, "list the unknown quotas", pgx.RowToStructByPos[reservation.VersionID], `
		SELECT activity_id, sku_id, activity_version FROM seckill.scope_allocation AS a
		WHERE quota_unknown AND EXISTS (
		    SELECT FROM seckill.scope AS s WHERE s.retention_until > statement_timestamp()
		    AND (s.activity_id, s.sku_id, s.activity_version) = (a.activity_id, a.sku_id, a.activity_version) OFFSET 0)`)
}

// MarkQuotasUnknown sets or clears that mark.
func (s *Store) MarkQuotasUnknown(ctx context.Context, versions []reservation.VersionID, unknown bool) error {
	if len(versions) == 0 {
		return nil
	}

	_, err := s.pool.Exec(ctx, `
		UPDATE seckill.scope_allocation AS a SET quota_unknown = $4 FROM `+versionsInOrder+`
		WHERE (a.activity_id, a.sku_id, a.activity_version) = (v.activity_id, v.sku_id, v.activity_version) AND a.quota_unknown <> $4`,
		append(versionColumns(versions), unknown)...)

	return failed("note which quotas are known", err)
}
