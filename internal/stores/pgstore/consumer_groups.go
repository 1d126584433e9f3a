package pgstore

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
)

// ConsumerGroup returns what was noted of a group on a topic: a sign of POP, and its progress as JSON.
func (s *Store) ConsumerGroup(ctx context.Context, topic, group string) (popSign string, progress []byte, _ error) {
	err := s.pool.QueryRow(ctx, `SELECT pop_sign, progress FROM seckill.consumer_group WHERE (topic, name) = ($1, $2)`, topic, group).
		Scan(&popSign, &progress)
	if errors.Is(err, pgx.ErrNoRows) {
		return "", nil, nil
	}
	return popSign, progress, failed("read what is known of a consumer group", err)
}

// NotePOP records what has shown that a group uses POP. An empty sign says that it no longer does.
func (s *Store) NotePOP(ctx context.Context, topic, group, sign string) error {
	return s.write(ctx, "note how a consumer group reads", func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `INSERT INTO seckill.consumer_group (topic, name, pop_sign) VALUES ($1, $2, $3)
			ON CONFLICT (topic, name) DO UPDATE SET pop_sign = excluded.pop_sign`, topic, group, storable(sign))
		return err
	})
}

// NoteGroupProgress replaces a group's progress.
func (s *Store) NoteGroupProgress(ctx context.Context, topic, group string, progress []byte) error {
	return s.write(ctx, "note the progress of a consumer group", func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `INSERT INTO seckill.consumer_group (topic, name, progress) VALUES ($1, $2, $3::text::jsonb)
			ON CONFLICT (topic, name) DO UPDATE SET progress = excluded.progress`, topic, group, string(progress))
		return err
	})
}

// ConsumerClaim is a claim that a consumer made, with a scope in which its reservation may be.
type ConsumerClaim struct {
	Ref reservation.Ref
	Age time.Duration
}

// The bounds of [Store.NewestConsumerClaims].
const (
	claimsLookedAt    = 2000 // of each outcome
	claimsPerActivity = 16
	mostClaimRefs     = 4096
)

// NewestConsumerClaims returns the newest ORDER and REJECTED claims of each activity that has recent ones. A claim
// that does not name its bucket or version is listed once for each live scope that fits.
func (s *Store) NewestConsumerClaims(ctx context.Context) ([]ConsumerClaim, error) {
	return collect(ctx, s, "read the newest claims", func(row pgx.CollectableRow) (ConsumerClaim, error) {
		var c ConsumerClaim
		scope := &c.Ref.Scope
		err := row.Scan(&c.Ref.ID, &scope.ActivityID, &scope.SKUID, &scope.Version, &scope.Bucket, &c.Age)
		return c, err
	}, `WITH recent AS (
			SELECT reservation_id, activity_id, sku_id, activity_version, bucket_id, claimed_at,
			       row_number() OVER (PARTITION BY activity_id ORDER BY claimed_at DESC) AS place
			FROM ((SELECT reservation_id, activity_id, sku_id, activity_version, bucket_id, claimed_at
			       FROM seckill.reservation_claim WHERE outcome = 'ORDER' ORDER BY claimed_at DESC LIMIT $1)
			      UNION ALL
			      (SELECT reservation_id, activity_id, sku_id, activity_version, bucket_id, claimed_at
			       FROM seckill.reservation_claim WHERE outcome = 'REJECTED' ORDER BY claimed_at DESC LIMIT $1)) AS c),
		live AS MATERIALIZED (SELECT activity_id, sku_id, activity_version, bucket_id, starts_at, ends_at FROM seckill.scope WHERE retention_until > statement_timestamp())
		SELECT c.reservation_id, s.activity_id, s.sku_id, s.activity_version, s.bucket_id, clock_timestamp() - c.claimed_at
		FROM recent AS c JOIN live AS s
		  ON (s.activity_id, s.sku_id, s.activity_version, s.bucket_id) = (coalesce(c.activity_id, s.activity_id), coalesce(c.sku_id, s.sku_id),
		      coalesce(c.activity_version, s.activity_version), coalesce(c.bucket_id, s.bucket_id))
		WHERE c.place <= $2
		ORDER BY c.place, c.claimed_at BETWEEN s.starts_at AND s.ends_at DESC, c.claimed_at DESC LIMIT $3`, claimsLookedAt, claimsPerActivity, mostClaimRefs)
}
