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

const redisRejections = ` FROM seckill.reservation_claim
	WHERE outcome = 'FENCED' AND starts_with(reason, '` + reservation.RejectionPrefix + `') AND claimed_at > statement_timestamp() - $2::interval `

// RedisRejections is how many reservations of an activity were fenced because the consumer rejected them only in Redis.
type RedisRejections struct {
	ActivityID string
	Count      int
}

// CountRedisRejections lists those of the activities that had more such rejections within the period than allowed.
func (s *Store) CountRedisRejections(ctx context.Context, activityIDs []string, period time.Duration, allowed int64) ([]RedisRejections, error) {
	if len(activityIDs) == 0 {
		return nil, nil
	}
	return collect(ctx, s, "count recent rejections", pgx.RowToStructByPos[RedisRejections],
		`SELECT activity_id, count(*)`+redisRejections+`AND activity_id = ANY ($1) GROUP BY 1 HAVING count(*) > $3 ORDER BY 1`, activityIDs, period, allowed)
}

// OldestRedisRejections lists the first of those rejections.
func (s *Store) OldestRedisRejections(ctx context.Context, activityID string, period time.Duration, limit int) ([]RecentClaim, error) {
	return collect(ctx, s, "list recent rejections", pgx.RowToStructByPos[RecentClaim],
		`SELECT `+recentClaimColumns+redisRejections+`AND activity_id = $1 ORDER BY claimed_at LIMIT $3`, activityID, period, limit)
}
