package pgstore

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
)

// RecentClaim locates a claimed reservation. What the claim does not name is empty, or -1.
type RecentClaim struct {
	ID, SKUID       string
	Version, Bucket int64
	Age             time.Duration
}

const recentClaimColumns = `reservation_id, coalesce(sku_id, ''), coalesce(activity_version, -1), coalesce(bucket_id, -1), statement_timestamp() - claimed_at`

// Each outcome has its own index, and so its own subquery.
const (
	claimsInPeriod = `SELECT reservation_id, sku_id, activity_version, bucket_id, claimed_at FROM seckill.reservation_claim
		WHERE claimed_at >= statement_timestamp() - $2::interval AND `
	newestClaimsFirst = ` ORDER BY claimed_at DESC LIMIT $3`
	recentAnswers     = `(` + claimsInPeriod + `outcome = 'ORDER' AND coalesce(activity_id, $1) = $1` + newestClaimsFirst + `) UNION ALL
		(` + claimsInPeriod + `outcome = 'REJECTED' AND coalesce(activity_id, $1) = $1` + newestClaimsFirst + `)`
)

// RecentClaims lists an activity's claims within the period, newest first. It includes those that name no activity.
func (s *Store) RecentClaims(ctx context.Context, activityID string, period time.Duration, limit int) ([]RecentClaim, error) {
	return collect(ctx, s, "list recent claims", pgx.RowToStructByPos[RecentClaim], `
		SELECT `+recentClaimColumns+` FROM (`+recentAnswers+` UNION ALL
			(`+claimsInPeriod+`outcome = 'FENCED' AND activity_id = $1`+newestClaimsFirst+`)) AS c`+newestClaimsFirst, activityID, period, limit)
}

// RecentAnswers is [Store.RecentClaims] without the fences.
func (s *Store) RecentAnswers(ctx context.Context, activityID string, period time.Duration, limit int) ([]RecentClaim, error) {
	return collect(ctx, s, "list recent answers", pgx.RowToStructByPos[RecentClaim],
		`SELECT `+recentClaimColumns+` FROM (`+recentAnswers+`) AS c`+newestClaimsFirst, activityID, period, limit)
}

// Scope is the bucket of a claim that names one, as every fence does.
func (c RecentClaim) Scope(activityID string) reservation.Scope {
	return reservation.Scope{ActivityID: activityID, SKUID: c.SKUID, Version: c.Version, Bucket: c.Bucket}
}
