package pgstore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/seckill/reconciler/internal/pgauthority"
	"github.com/seckill/reconciler/internal/pgstore/claims"
	"github.com/seckill/reconciler/reservation"
)

// ReasonRefence marks a fence that replaces a lost claim of a released or releasing reservation. It does not
// count against max_release.
const ReasonRefence = "release_without_claim"

// fenceRetries bounds how often a page is tried again after a deadlock or a
// serialization failure.
const fenceRetries = 5

// Fence claims the reservations as FENCED and returns the claim in force for each: the first claim
// wins. An id that has an order comes back as ORDER. Known is false if a consumer's open
// transaction holds the id, if its orders contradict its claim,
// or if its request is only for a full version and that has room.
//
// After a lock timeout each id gets its own transaction, so that one hung consumer holds up no
// other. With an error, the results still show what was committed. Errors: [*pgauthority.FenceNotReadyError],
// [ErrInRecovery], [ErrUnavailable].
func (s *Store) Fence(ctx context.Context, reason string, requests []reservation.FenceRequest) ([]reservation.FenceResult, error) {
	results := make([]reservation.FenceResult, len(requests))
	for i, r := range requests {
		results[i].ID = r.ID
	}
	if len(requests) == 0 {
		return results, nil
	}
	if err := s.MayChange(ctx); err != nil {
		return results, fmt.Errorf("fence reservations: %w", err)
	}
	reason = storable(reason) // it may come from a hash in Redis
	full := s.fullnessFor(requests)
	known, err := s.fencePage(ctx, reason, requests, full)
	if sqlState(err) == stateLockTimeout && len(requests) > 1 {
		known, err = s.fenceOneByOne(ctx, reason, requests, full)
	}
	for i, r := range requests {
		if result, ok := known[r.ID]; ok {
			results[i] = result
		}
	}
	if sqlState(err) == stateLockTimeout {
		err = nil // the one id is held: not known, and no fault
	}
	return results, fenceError(err)
}

// Refence claims released or releasing reservations as FENCED again. That counts as no release.
func (s *Store) Refence(ctx context.Context, requests []reservation.FenceRequest) ([]reservation.FenceResult, error) {
	return s.Fence(ctx, ReasonRefence, requests)
}

// FenceMissingOrders turns the ORDER claims of reservations without an order into FENCED, and returns their ids. It
// commits only if verify succeeds. That runs while the claims are locked, so none of them can get its order back.
// It fences nothing if one of them has a [HiddenOrder].
func (s *Store) FenceMissingOrders(ctx context.Context, scope reservation.Scope, ids []string, verify func() error) (fenced []string, _ error) {
	err := s.change(ctx, "fence the reservations of deleted orders", func(tx pgx.Tx) (err error) {
		fenced, err = query(ctx, tx, pgx.RowTo[string], `SELECT seckill.fence_missing_orders($1, $2, $3)`, ids, claims.ReasonOrderRolledBack, scope.Tag())
		if err != nil {
			return err
		}
		return verify()
	})
	if err != nil {
		return nil, err
	}
	return fenced, nil
}

// fencePage fences in one transaction, and retries after a deadlock or a serialization failure.
func (s *Store) fencePage(ctx context.Context, reason string, requests []reservation.FenceRequest, full *fullness) (map[string]reservation.FenceResult, error) {
	requests, err := full.justified(ctx, requests)
	if err != nil || len(requests) == 0 {
		return nil, err
	}

	ids, tags := make([]string, len(requests)), make([]string, len(requests))
	for i, r := range requests {
		ids[i], tags[i] = r.ID, r.Scope.Tag()
	}
	for attempt := 1; ; attempt++ {
		known, err := s.fenceOnce(ctx, reason, ids, tags)
		state := sqlState(err)
		if (state != "40001" && state != "40P01") || attempt == fenceRetries {
			return known, err
		}
		pause := time.Duration(10+rand.IntN(40)) * time.Millisecond << attempt //nolint:gosec // jitter
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("%w (last failure: %w)", ctx.Err(), err)
		case <-time.After(pause):
		}
	}
}

func (s *Store) fenceOnce(ctx context.Context, reason string, ids, tags []string) (map[string]reservation.FenceResult, error) {
	rows, err := s.pool.Query(s.permitting(ctx),
		`SELECT reservation_id, coalesce(outcome, ''), coalesce(order_id, ''), won FROM seckill.fence_reservations($1, $2, $3)`, ids, reason, tags)
	if err != nil {
		return nil, err
	}
	results, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (reservation.FenceResult, error) {
		var r reservation.FenceResult
		err := row.Scan(&r.ID, &r.Outcome, &r.OrderID, &r.Won)
		r.Known = r.Outcome != ""
		return r, err
	})
	if err != nil {
		return nil, err
	}
	known := make(map[string]reservation.FenceResult, len(results))
	for _, r := range results {
		known[r.ID] = r
	}
	return known, nil
}

// fenceError turns what the function raises into typed errors.
func fenceError(err error) error {
	if refused, ok := errors.AsType[*pgconn.PgError](err); ok {
		switch refused.Code {
		case stateFenceNotReady:
			var problems []string
			if json.Unmarshal([]byte(refused.Detail), &problems) != nil {
				problems = []string{refused.Message}
			}
			return fmt.Errorf("fence reservations: %w", &pgauthority.FenceNotReadyError{Problems: problems})
		case stateNoEvidence:
			return fmt.Errorf("fence reservations: %w", &pgauthority.FenceNotReadyError{Problems: []string{refused.Message}})
		}
	}
	return failed("fence reservations", err)
}

// DaemonFences counts what each scope has used of max_release: its fences within the window, but
// not those before an operator last decided its release_storm of that cause, nor those of rejections,
// full sales and approved releases. A decision in the future, after the clock was put back, is ignored.
// Otherwise nothing would count until then.
func (s *Store) DaemonFences(ctx context.Context, scopes []reservation.Scope, window time.Duration) (map[reservation.Scope]int64, error) {
	const action = "count the fences of the window"
	parts := splitScopes(scopes)
	// The start of the window is computed first. An index cannot be searched for a volatile expression.
	// Most shops have no rejections in Redis and no approvals, which spares each fence two lookups.
	rows, err := s.pool.Query(ctx, `
		WITH s AS MATERIALIZED (
		    SELECT u.activity_id, u.sku_id, u.activity_version, u.bucket_id,
		           greatest(clock_timestamp() - $5 * interval '1 microsecond',
		              (SELECT max(t.decided_at) FROM seckill.manual_task AS t
		               WHERE t.kind = $6 AND t.cause = $9 AND t.scope = u.tag AND t.state IN ('rejected', 'resolved')
		                 AND t.decided_at <= clock_timestamp() AND t.decided_by IS DISTINCT FROM $10)) AS since
		    FROM unnest($1::text[], $2::text[], $3::bigint[], $4::bigint[], $8::text[])
		         AS u (activity_id, sku_id, activity_version, bucket_id, tag))
		SELECT s.activity_id, s.sku_id, s.activity_version, s.bucket_id,
		       (SELECT count(*) FROM seckill.reservation_claim AS c
		        WHERE c.outcome = 'FENCED' AND c.activity_id = s.activity_id AND c.sku_id = s.sku_id
		          AND c.activity_version = s.activity_version AND c.bucket_id = s.bucket_id
		          AND c.claimed_at > s.since AND c.reason IS DISTINCT FROM $7 AND `+notForQuota+`
		          AND NOT (EXISTS (SELECT FROM seckill.redis_rejection) AND `+rejectedInRedis+`)
		          AND NOT (EXISTS (SELECT FROM `+standingApprovals+` AS a)
		                   AND EXISTS (SELECT FROM `+standingApprovals+` AS a WHERE a.reservation_id = c.reservation_id)))
		FROM s`,
		parts.activities, parts.skus, parts.versions, parts.buckets, window.Microseconds(), reservation.TaskReleaseStorm, ReasonRefence, parts.tags,
		CauseMaxRelease, limitActor)
	if err != nil {
		return nil, failed(action, err)
	}
	counts := make(map[reservation.Scope]int64, len(scopes))
	var scope reservation.Scope
	var n int64
	_, err = pgx.ForEachRow(rows, []any{&scope.ActivityID, &scope.SKUID, &scope.Version, &scope.Bucket, &n}, func() error {
		counts[scope] = n
		return nil
	})
	return counts, failed(action, err)
}

// maxHeld is how many locked ids a page waits for, half a deadlock_timeout each. A hung batch
// consumer locks many. The rest of the page is then left for later.
const maxHeld = 8

func (s *Store) fenceOneByOne(ctx context.Context, reason string, requests []reservation.FenceRequest, full *fullness) (map[string]reservation.FenceResult, error) {
	known := make(map[string]reservation.FenceResult, len(requests))
	held := 0
	for _, r := range requests {
		one, err := s.fencePage(ctx, reason, []reservation.FenceRequest{r}, full)
		if sqlState(err) == stateLockTimeout {
			if held++; held == maxHeld {
				return known, nil
			}
			continue
		}
		if err != nil {
			return known, err
		}
		known[r.ID] = one[r.ID]
	}
	return known, nil
}

// FenceReady checks that every order table has the trigger and its backfill, and that
// order_evidence reads no other table. It returns a [*pgauthority.FenceNotReadyError] or [ErrInRecovery].
func (s *Store) FenceReady(ctx context.Context) error {
	var problems []string
	var batch pgx.Batch

	queueMustBePrimary(&batch)
	batch.Queue(`SELECT ARRAY(SELECT seckill.fence_problems())`).QueryRow(func(row pgx.Row) error { return row.Scan(&problems) })
	if err := s.runBatch(ctx, &batch); err != nil {
		return failed("check the order fence", err)
	}

	if len(problems) > 0 {
		return &pgauthority.FenceNotReadyError{Problems: problems}
	}
	return nil
}

// ReplacedOrderTables describes the tables in which the shop may make orders that the view does not show.
func (s *Store) ReplacedOrderTables(ctx context.Context) ([]string, error) {
	return collect(ctx, s, "look for replaced order tables", pgx.RowTo[string], `SELECT seckill.replaced_order_tables()`)
}
