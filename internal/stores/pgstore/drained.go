package pgstore

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
)

// UndrainedBucket is a closed bucket within its retention whose messages may still be queued.
type UndrainedBucket struct {
	Scope      reservation.Scope
	QuietSince time.Time // zero: a message of it could still be sent when it was last seen
}

// Undrained lists an activity's undrained buckets. An empty id matches all.
func (s Registry) Undrained(ctx context.Context, activityID string) ([]UndrainedBucket, error) {
	return collect(ctx, s, "list the closed buckets", func(row pgx.CollectableRow) (b UndrainedBucket, _ error) {
		var since *time.Time
		err := row.Scan(&b.Scope.ActivityID, &b.Scope.SKUID, &b.Scope.Version, &b.Scope.Bucket, &since)
		b.QuietSince = moment(since)
		return b, err
	}, `SELECT activity_id, sku_id, activity_version, bucket_id, quiet_since FROM seckill.scope
		WHERE retention_until > statement_timestamp() AND state = 'CLOSED' AND drained_at IS NULL AND `+onlyIf(activityID != "", `activity_id = $1`)+`
		ORDER BY activity_id, sku_id, activity_version, bucket_id`, activityID)
}

// NoteQuiet records whether no further message of the closed buckets can be sent, as of now.
func (s Registry) NoteQuiet(ctx context.Context, scopes []reservation.Scope, quiet bool) error {
	if len(scopes) == 0 {
		return nil
	}
	return s.write(ctx, "note which closed buckets are quiet", func(tx pgx.Tx) error {
		return updateScopes(ctx, tx, scopes, `quiet_since = CASE WHEN $6 THEN clock_timestamp() END`, quiet)
	})
}

// NoteDrained records that the consumer has passed all messages of the closed buckets. Gateways then refuse their
// buyers who have no order, even if Redis lacks the bucket.
func (s Registry) NoteDrained(ctx context.Context, scopes []reservation.Scope) error {
	if len(scopes) == 0 {
		return nil
	}
	return s.write(ctx, "note which closed buckets are drained", func(tx pgx.Tx) error {
		return updateScopes(ctx, tx, scopes, `drained_at = clock_timestamp()`)
	})
}
