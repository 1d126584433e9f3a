package pgstore

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
)

// OrderedSale is a SKU and version that orders name.
type OrderedSale struct {
	reservation.VersionID          // the version is -1 if they name none
	Reservations          []string // of the newest few
}

// RecentlyOrdered groups the newest orders by their sales. It finds them by their claims, so the size of the order
// table does not matter. The view is asked only for those whose claims name no activity or SKU.
func (s *Store) RecentlyOrdered(ctx context.Context, within time.Duration, most int) ([]OrderedSale, error) {
	return collect(ctx, s, "read the sales of the newest orders", func(row pgx.CollectableRow) (OrderedSale, error) {
		var o OrderedSale
		err := row.Scan(&o.ActivityID, &o.SKUID, &o.Version, &o.Reservations)
		return o, err
	}, `WITH recent AS MATERIALIZED (
			SELECT reservation_id COLLATE "default" AS reservation_id, activity_id, sku_id, activity_version, claimed_at
			FROM seckill.reservation_claim WHERE outcome = 'ORDER' AND claimed_at > statement_timestamp() - $1::interval
			ORDER BY claimed_at DESC LIMIT $2),
		named AS (
			SELECT reservation_id, activity_id, sku_id, activity_version, claimed_at FROM recent WHERE activity_id IS NOT NULL AND sku_id IS NOT NULL
			UNION ALL
			SELECT reservation_id, activity_id, sku_id, activity_version, created_at FROM seckill.order_evidence
			WHERE reservation_id = ANY (ARRAY(SELECT reservation_id FROM recent WHERE activity_id IS NULL OR sku_id IS NULL))
			  AND activity_id IS NOT NULL AND sku_id IS NOT NULL)
		SELECT activity_id, sku_id, coalesce(activity_version, -1), (array_agg(reservation_id ORDER BY claimed_at DESC))[1:10]
		FROM named GROUP BY activity_id, sku_id, activity_version`, within, most)
}

// VersionStanding is what this database knows of a version.
type VersionStanding struct {
	Registered    bool
	AfterImported bool // the registered version of its SKU that comes before it was imported
}

// Standings has an entry for each version.
func (s *Store) Standings(ctx context.Context, versions []reservation.VersionID) ([]VersionStanding, error) {
	p := splitVersions(versions)
	return collect(ctx, s, "look for versions in the registry", pgx.RowToStructByPos[VersionStanding], `
		SELECT coalesce(s.activity_version = v.number, false), coalesce(s.imported, false)
		FROM unnest($1::text[], $2::text[], $3::bigint[]) WITH ORDINALITY AS v (activity_id, sku_id, number, place)
		LEFT JOIN LATERAL (SELECT activity_version, imported FROM seckill.scope
		                   WHERE activity_id = v.activity_id AND sku_id = v.sku_id AND activity_version <= v.number
		                   ORDER BY activity_version DESC LIMIT 1) AS s ON true
		ORDER BY v.place`, p.activities, p.skus, p.versions)
}

// WithOrders returns those of the versions whose SKU has an order of any version. Without an index by activity
// it reads the order table, but only once.
func (s *Store) WithOrders(ctx context.Context, versions []reservation.VersionID) ([]reservation.VersionID, error) {
	p := splitVersions(versions)
	return collect(ctx, s, "look for orders of unregistered sales", pgx.RowToStructByPos[reservation.VersionID], `
		SELECT activity_id, sku_id, number FROM unnest($1::text[], $2::text[], $3::bigint[]) AS v (activity_id, sku_id, number)
		WHERE (activity_id, sku_id) IN (
			SELECT activity_id, sku_id FROM seckill.order_evidence WHERE activity_id = ANY ($1) AND reservation_id IS NOT NULL)`,
		p.activities, p.skus, p.versions)
}

func splitVersions(versions []reservation.VersionID) scopeParts {
	scopes := make([]reservation.Scope, len(versions))
	for i, v := range versions {
		scopes[i] = v.Scope(0)
	}
	return splitScopes(scopes)
}
