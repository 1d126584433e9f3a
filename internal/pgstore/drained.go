package pgstore

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
)

// ClosedBucket is a closed bucket within its retention.
type ClosedBucket struct {
	Scope      reservation.Scope
	QuietSince time.Time // zero: a message of it could still be sent when it was last seen
	Drained    bool
}

// ClosedBuckets lists those of an activity that can count as drained. An empty id matches all. Imported ones cannot:
// their reservation ids come from the shop's own secret, so a gateway might miss a buyer's order and refuse them.
func (s Registry) ClosedBuckets(ctx context.Context, activityID string) ([]ClosedBucket, error) {
	return collect(ctx, s, "list the closed buckets", func(row pgx.CollectableRow) (b ClosedBucket, _ error) {
		var since *time.Time
		err := row.Scan(&b.Scope.ActivityID, &b.Scope.SKUID, &b.Scope.Version, &b.Scope.Bucket, &since, &b.Drained)
		b.QuietSince = moment(since)
		return b, err
	}, `SELECT activity_id, sku_id, activity_version, bucket_id, quiet_since, drained_at IS NOT NULL FROM seckill.scope
		WHERE retention_until > statement_timestamp() AND state = 'CLOSED' AND NOT imported AND `+onlyIf(activityID != "", `activity_id = $1`)+`
		ORDER BY activity_id, sku_id, activity_version, bucket_id`, activityID)
}

// NoteQuiet records that from now on no further message of the closed buckets can be sent.
func (s Registry) NoteQuiet(ctx context.Context, scopes []reservation.Scope) error {
	return s.noteDrain(ctx, scopes, `quiet_since = clock_timestamp()`)
}

// NoteNotQuiet undoes [Registry.NoteQuiet], [Registry.NoteDrained] and [Registry.NoteEndedAndDrained].
func (s Registry) NoteNotQuiet(ctx context.Context, scopes []reservation.Scope) error {
	return s.noteDrain(ctx, scopes, `quiet_since = NULL, drained_at = NULL`)
}

// NoteDrained records that the consumer has passed all messages of the closed buckets. Gateways then refuse their
// buyers who have no order, even if Redis lacks the bucket.
func (s Registry) NoteDrained(ctx context.Context, scopes []reservation.Scope) error {
	return s.noteDrain(ctx, scopes, `drained_at = CASE WHEN quiet_since IS NOT NULL THEN clock_timestamp() END`)
}

// NoteEndedAndDrained records that the buckets of ended sales can get no further order. It skips a bucket whose end has
// moved since it was read.
func (s Registry) NoteEndedAndDrained(ctx context.Context, buckets []RegisteredScope) error {
	if len(buckets) == 0 {
		return nil
	}

	parts := splitScopes(ScopesOf(buckets))
	ends := make([]time.Time, len(buckets))
	for i, b := range buckets {
		ends[i] = b.EndsAt
	}

	return s.write(ctx, "note which ended sales are drained", func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `
			UPDATE seckill.scope AS s SET quiet_since = clock_timestamp(), drained_at = clock_timestamp()
			FROM unnest($1::text[], $2::text[], $3::bigint[], $4::bigint[], $5::timestamptz[]) AS w (activity_id, sku_id, activity_version, bucket_id, ends_at)
			WHERE (s.activity_id, s.sku_id, s.activity_version, s.bucket_id, s.ends_at) = (w.activity_id, w.sku_id, w.activity_version, w.bucket_id, w.ends_at)
			  AND s.drained_at IS NULL AND s.rebuild_transfers IS NULL`,
			parts.activities, parts.skus, parts.versions, parts.buckets, ends)

		return err
	})
}

// undrainIfEndsAt is the assignments that go with a new end. A bucket that can sell after it was drained must drain again.
func undrainIfEndsAt(end string) string {
	staysDrained := `state = 'CLOSED' OR drained_at >= ` + end

	return `quiet_since = CASE WHEN ` + staysDrained + ` THEN quiet_since END, drained_at = CASE WHEN ` + staysDrained + ` THEN drained_at END`
}

// noteDrain leaves updated_at alone, which sale reports and reselling read as the time of the close.
func (s Registry) noteDrain(ctx context.Context, scopes []reservation.Scope, assignments string) error {
	if len(scopes) == 0 {
		return nil
	}
	parts := splitScopes(scopes)
	return s.write(ctx, "note which buckets are drained", func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `
			UPDATE seckill.scope AS s SET `+assignments+`
			FROM unnest($1::text[], $2::text[], $3::bigint[], $4::bigint[]) AS w (activity_id, sku_id, activity_version, bucket_id)
			WHERE (s.activity_id, s.sku_id, s.activity_version, s.bucket_id) = (w.activity_id, w.sku_id, w.activity_version, w.bucket_id)`,
			parts.activities, parts.skus, parts.versions, parts.buckets)
		return err
	})
}
