package pgstore

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
)

// Rebuilds returns when the rebuilds of the buckets' versions began, the earliest first.
func (s SaleReports) Rebuilds(ctx context.Context, scopes []reservation.Scope) (map[reservation.VersionID][]time.Time, error) {
	type start struct {
		Tag string
		At  time.Time
	}

	parts := splitScopes(scopes)
	starts, err := collect(ctx, s, "list the rebuilt buckets", pgx.RowToStructByPos[start], `
		SELECT scope, at FROM seckill.audit_log
		WHERE `+auditActivity+` = ANY (ARRAY(SELECT DISTINCT left(unnest($1::text[]), 128))) AND action = 'rebuild_started' AND scope = ANY ($2)
		ORDER BY at`, parts.activities, parts.tags)

	rebuilds := map[reservation.VersionID][]time.Time{}
	for _, started := range starts {
		scope, _ := reservation.ParseTag(started.Tag) // it is one of the given scopes
		rebuilds[scope.VersionID()] = append(rebuilds[scope.VersionID()], started.At)
	}

	return rebuilds, err
}

// UnorderedClaimsOfUser lists the claims that exclude an order and name the user, in the versions of the user's buckets.
// Those are the refusals of seckill.place_order, and the claims of orders that were rolled back.
func (s SaleReports) UnorderedClaimsOfUser(ctx context.Context, userID string, buckets []reservation.Scope) ([]reservation.Ref, error) {
	versions := make([]reservation.VersionID, len(buckets))
	for i, b := range buckets {
		versions[i] = b.VersionID()
	}
	const claims = `SELECT reservation_id FROM seckill.reservation_claim AS c
		WHERE (c.activity_id, c.sku_id, c.activity_version) = (v.activity_id, v.sku_id, v.activity_version) AND user_id = $4 AND outcome = `
	return collect(ctx, s, "read a user's refusals and releases", func(row pgx.CollectableRow) (reservation.Ref, error) {
		var id string
		var place int
		if err := row.Scan(&id, &place); err != nil {
			return reservation.Ref{}, err
		}
		return reservation.Ref{Scope: buckets[place-1], ID: id}, nil
	}, `SELECT reservation_id, place FROM `+versionsInOrder+` CROSS JOIN LATERAL (`+claims+`'FENCED' UNION ALL `+claims+`'REJECTED' OFFSET 0) AS own`,
		append(versionColumns(versions), storable(userID))...)
}
