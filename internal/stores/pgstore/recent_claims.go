package pgstore

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

// RecentClaim locates a claimed reservation. What the claim does not name is empty, or -1.
type RecentClaim struct {
	ID, SKUID       string
	Version, Bucket int64
}

const recentClaimColumns = `reservation_id, coalesce(sku_id, ''), coalesce(activity_version, -1), coalesce(bucket_id, -1)`

// RecentClaims lists an activity's claims within the period, newest first. It includes those that name no activity.
func (s *Store) RecentClaims(ctx context.Context, activityID string, period time.Duration, limit int) ([]RecentClaim, error) {
	const (
		claims = `SELECT reservation_id, sku_id, activity_version, bucket_id, claimed_at FROM seckill.reservation_claim
			WHERE claimed_at >= statement_timestamp() - $2::interval AND `
		newest = ` ORDER BY claimed_at DESC LIMIT $3`
	)
	// Each outcome has its own index.
	return collect(ctx, s, "list recent claims", pgx.RowToStructByPos[RecentClaim], `
		SELECT `+recentClaimColumns+` FROM (
			(`+claims+`outcome = 'ORDER' AND coalesce(activity_id, $1) = $1`+newest+`) UNION ALL
			(`+claims+`outcome = 'REJECTED' AND coalesce(activity_id, $1) = $1`+newest+`) UNION ALL
			(`+claims+`outcome = 'FENCED' AND activity_id = $1`+newest+`)) AS c`+newest, activityID, period, limit)
}
