package pgstore

import (
	"context"
	"encoding/json"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
)

// VersionSample is a version's numbers at one moment, summed over its buckets.
type VersionSample struct {
	ActivityID    string    `json:"activity_id"`
	SKUID         string    `json:"sku_id"`
	Version       int64     `json:"activity_version"`
	At            time.Time `json:"at"` // when it was written
	BucketsRead   int64     `json:"buckets_read"`
	Available     int64     `json:"available"`
	Reserved      int64     `json:"reserved"`
	ReleasedTotal int64     `json:"released_total"`
	SendPending   int64     `json:"send_pending"`
	Undecided     int64     `json:"undecided"` // members of reservation_expiry
	ReturnedTotal int64     `json:"returned_total"`
	OldestWaitMS  int64     `json:"oldest_wait_ms"` // how long the oldest member of an index has been due
}

// RecordSamples keeps samples, at the server's time.
func (s *Store) RecordSamples(ctx context.Context, samples []VersionSample) error {
	encoded, err := json.Marshal(samples)
	if err != nil {
		return failed("encode samples", err)
	}
	_, err = s.pool.Exec(ctx, `
		INSERT INTO seckill.version_sample (activity_id, sku_id, activity_version, buckets_read,
		                                    available, reserved, released_total, send_pending, undecided, returned_total, oldest_wait_ms, at)
		SELECT activity_id, sku_id, activity_version, buckets_read, available, reserved, released_total, send_pending, undecided,
		       returned_total, oldest_wait_ms, statement_timestamp()
		FROM jsonb_to_recordset($1::jsonb) AS s (activity_id text, sku_id text, activity_version bigint, buckets_read integer,
			available bigint, reserved bigint, released_total bigint, send_pending bigint, undecided bigint,
			returned_total bigint, oldest_wait_ms bigint)`, encoded)
	return failed("keep samples", err)
}

// TrendPoint sums the samples of one minute. Nil is unknown.
type TrendPoint struct {
	At         time.Time
	Sold       *float64 // units a minute that got their order
	Available  *float64
	Undecided  *float64
	OldestWait *float64 // seconds
}

// Trend sums the recent samples of the selected versions by the minute, oldest first. It leaves out samples
// that lack a bucket, since they would look like a change.
//
// Sales are counted for each version first, so a version that appears or goes makes no jump. A version that has
// just started counts from zero: it may sell out before its first sample.
func (s *Store) Trend(ctx context.Context, of reservation.Selection, last time.Duration) ([]TrendPoint, error) {
	//nolint:unqueryvet // the outer query names the columns
	return collect(ctx, s, "read samples", pgx.RowToStructByPos[TrendPoint], `
		WITH minutes AS (
			SELECT DISTINCT ON (activity_id, sku_id, activity_version, minute)
			       activity_id, sku_id, activity_version, date_trunc('minute', v.at) AS minute, v.at, s.starts_at,
			       v.reserved - v.undecided + v.returned_total AS sold, v.available, v.undecided, v.oldest_wait_ms
			FROM seckill.version_sample AS v
			JOIN seckill.scope_allocation AS a USING (activity_id, sku_id, activity_version)
			JOIN (SELECT activity_id, sku_id, activity_version, min(starts_at) AS starts_at FROM seckill.scope GROUP BY 1, 2, 3) AS s
			     USING (activity_id, sku_id, activity_version)
			WHERE ($1 = '' OR activity_id = $1) AND ($2 = '' OR sku_id = $2) AND ($3::bigint IS NULL OR activity_version = $3)
			  AND v.buckets_read = a.buckets AND v.at > now() - $4::interval
			ORDER BY activity_id, sku_id, activity_version, minute, v.at DESC
		), rates AS (
			SELECT *, (sold - coalesce(lag(sold) OVER version, CASE WHEN starts_at > at - interval '90 seconds' THEN 0 END))
			          / greatest(date_part('epoch', at - lag(at) OVER version) / 60, 1) AS rate
			FROM minutes WINDOW version AS (PARTITION BY activity_id, sku_id, activity_version ORDER BY minute)
		)
		SELECT max(at), sum(CASE WHEN rate < 0 THEN 0 ELSE rate END), sum(available)::float8, sum(undecided)::float8,
		       max(oldest_wait_ms) / 1000::float8
		FROM rates GROUP BY minute ORDER BY minute`, of.ActivityID, of.SKUID, of.Version, last)
}
