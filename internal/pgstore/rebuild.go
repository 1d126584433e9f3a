package pgstore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// ErrRebuilding means that another process is rebuilding the activity.
var ErrRebuilding = errors.New("another rebuild is running: wait for it, then see `reconciler status`")

const rebuildLock = "rebuild:"

// LockRebuild admits one rebuild of an activity at a time. Error: [ErrRebuilding].
func (s *Store) LockRebuild(ctx context.Context, activityID string) (unlock func(), _ error) {
	unlock, err := s.lockForRebuild(ctx, rebuildLock+activityID, time.Second) // the server may not have noticed a killed one yet
	if errors.Is(err, ErrLeaseHeld) {
		return nil, fmt.Errorf("activity %s: %w", activityID, ErrRebuilding)
	}
	return unlock, err
}

// RebuildRunning reports whether a process holds the lock of [Store.LockRebuild].
func (s *Store) RebuildRunning(ctx context.Context, activityID string) (bool, error) {
	running, err := s.runLockHeld(ctx, rebuildLock+activityID)

	return running, failed("look for a running rebuild", err)
}

// RepairLock names the lock that a reconciliation holds while it repairs an activity.
func RepairLock(activityID string) string { return "repair:" + activityID }

// AwaitRepairLock waits for the activity's [RepairLock] until ctx ends.
func (s *Store) AwaitRepairLock(ctx context.Context, activityID string) (unlock func(), err error) {
	for {
		if unlock, err = s.lockForRebuild(ctx, RepairLock(activityID), 0); !errors.Is(err, ErrLeaseHeld) {
			return unlock, err
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("wait for another repair of activity %s: %w", activityID, context.Cause(ctx))
		case <-time.After(time.Second):
		}
	}
}

func (s *Store) lockForRebuild(ctx context.Context, name string, wait time.Duration) (unlock func(), _ error) {
	locks, err := LockRuns(ctx, RunLockOptions{
		URL: s.settings.CurrentURL(), Names: []string{name}, Holder: "rebuild", Wait: wait, ConnectTimeout: s.settings.ConnectTimeout,
	})
	if err != nil {
		return nil, err
	}
	return func() { _ = locks.Release() }, nil // the lock also ends with its connection
}

// BeginRebuild marks the buckets as [RegisteredScope].Rebuilding, and pauses the active ones. Unlike an operator's
// pause, it preserves owner_state.
//
// It returns the transfers that had moved units when the first attempt began. The journal cannot tell later: once the
// keys exist, the transfer worker cancels finished transfers that have no markers.
func (s Registry) BeginRebuild(ctx context.Context, scopes []reservation.Scope, actor, reason string) (moved []string, err error) {
	const unfinished = `activity_id = ANY ($1) AND rebuild_transfers IS NOT NULL`
	parts := splitScopes(scopes)
	err = s.change(ctx, "record the start of a rebuild", func(tx pgx.Tx) error {
		err := updateScopes(ctx, tx, scopes, `rebuild_transfers = ARRAY(
			SELECT unnest(s.rebuild_transfers) UNION SELECT transfer_id FROM seckill.bucket_transfer AS t
			WHERE (t.activity_id, t.sku_id, t.activity_version) = (s.activity_id, s.sku_id, s.activity_version)
			  AND s.bucket_id IN (t.donor_bucket, t.receiver_bucket) AND t.state IN ('OUT', 'DONE'))`)
		if err != nil {
			return err
		}
		if err := auditScopes(ctx, tx, scopes, AuditEntry{Actor: actor, Action: "rebuild_started", Reason: reason}); err != nil {
			return err
		}
		paused, err := query(ctx, tx, pgx.RowToStructByPos[reservation.Scope], `
			UPDATE seckill.scope SET state = 'PAUSED' WHERE `+unfinished+` AND state = 'ACTIVE'
			AND format('a:%s:s:%s:v:%s:b:%s', activity_id, sku_id, activity_version, bucket_id) = ANY ($2)
			RETURNING activity_id, sku_id, activity_version, bucket_id`, parts.activities, parts.tags)
		if err != nil {
			return err
		}
		moved, err = query(ctx, tx, pgx.RowTo[string], `SELECT DISTINCT unnest(rebuild_transfers) FROM seckill.scope WHERE `+unfinished, parts.activities)
		if err != nil {
			return err
		}
		return auditScopes(ctx, tx, paused, AuditEntry{
			Actor: actor, Action: "scope_state", Reason: reason, Detail: map[string]any{"state": reservation.ScopePaused, "origin": PauseOfRebuild},
		})
	})
	return moved, err
}

// EndRebuild undoes the mark of [Registry.BeginRebuild]. An imported bucket follows the shop's tool again.
func (s Registry) EndRebuild(ctx context.Context, scopes []reservation.Scope, actor, reason string) error {
	return s.write(ctx, "record the end of a rebuild", func(tx pgx.Tx) error {
		err := updateScopes(ctx, tx, scopes, `rebuild_transfers = NULL, owner_state = CASE WHEN s.owner_state IS NOT NULL THEN s.state END`)
		if err != nil {
			return err
		}
		return auditScopes(ctx, tx, scopes, AuditEntry{Actor: actor, Action: "rebuild_ended", Reason: reason})
	})
}

// Rebuilding lists the buckets that cannot sell until their rebuild is finished.
func (s Registry) Rebuilding(ctx context.Context) ([]reservation.Scope, error) {
	return collect(ctx, s, "list the unfinished rebuilds", pgx.RowToStructByPos[reservation.Scope], `
		SELECT activity_id, sku_id, activity_version, bucket_id FROM seckill.scope
		WHERE rebuild_transfers IS NOT NULL AND state <> 'CLOSED' AND retention_until > statement_timestamp()`)
}

// RebuiltSince returns those of the buckets whose rebuild has ended since that time.
func (s Registry) RebuiltSince(ctx context.Context, scopes []reservation.Scope, since time.Time) ([]reservation.Scope, error) {
	parts := splitScopes(scopes)
	tags, err := collect(ctx, s, "list the rebuilds that have just ended", pgx.RowTo[string], `
		SELECT DISTINCT scope FROM seckill.audit_log
		WHERE `+auditActivity+` = ANY (ARRAY(SELECT DISTINCT left(unnest($1::text[]), 128))) AND at > $3 AND action = 'rebuild_ended' AND scope = ANY ($2)`,
		parts.activities, parts.tags, since)
	return slices.DeleteFunc(slices.Clone(scopes), func(scope reservation.Scope) bool { return !slices.Contains(tags, scope.Tag()) }), err
}

// OnceLost lists the live buckets that have or had a config_missing task. A rebuild opens one before it creates keys.
func (s Registry) OnceLost(ctx context.Context) ([]RegisteredScope, error) {
	// LIMIT forces one lookup for each live bucket. A join would read the tasks of all past sales.
	return collect(ctx, s, "list the rebuilt buckets", scanScope, `
		SELECT `+scopeColumns+` FROM `+scopesWithVersions+`
		WHERE s.retention_until > statement_timestamp() AND EXISTS (SELECT FROM seckill.manual_task WHERE kind = $1) AND (
			SELECT true FROM seckill.manual_task AS t WHERE t.kind = $1
			AND t.scope = format('a:%s:s:%s:v:%s:b:%s', s.activity_id, s.sku_id, s.activity_version, s.bucket_id) COLLATE "default" LIMIT 1)`,
		reservation.TaskConfigMissing)
}

// SoldReservations are an activity's reservations that have or had an order, at one instant. The lists are by SKU.
type SoldReservations struct {
	Ordered      map[string][]string // the view shows their orders
	WithoutOrder map[string][]string // their ORDER claims name the SKU, but the order is gone or now names another

	// Unnamed has, by reservation, those of Ordered whose claims lack the activity or the SKU. Once such an order is
	// archived, nothing else tells whose unit it holds.
	Unnamed map[string]OrderPlace
}

// An OrderPlace is what an order says about its unit. Version and Bucket are -1 where the view lacks them.
type OrderPlace struct {
	SKUID, UserID   string
	Version, Bucket int64
}

// SoldReservations lists the orders of some versions by SKU, with those that name no version, and the activity's
// claims since a time that lack their order. It reads one snapshot: otherwise an order that is archived or put back
// meanwhile could be in neither list.
func (s *Store) SoldReservations(ctx context.Context, activityID string, versions map[string][]int64, since time.Time) (SoldReservations, error) {
	snapshot, err := s.freeze(ctx)
	if err != nil {
		return SoldReservations{}, err
	}
	defer snapshot.Close()

	sold := SoldReservations{Ordered: map[string][]string{}, Unnamed: map[string]OrderPlace{}}
	sold.WithoutOrder, err = claimsWithoutOrder(ctx, snapshot.tx, activityID, since)
	if err != nil {
		return SoldReservations{}, failed("look for claims without an order", snapshot.tx.explain(err))
	}

	unnamed, err := unnamedClaims(ctx, snapshot.tx, activityID, since)
	if err != nil {
		return SoldReservations{}, failed("look for claims without a SKU", snapshot.tx.explain(err))
	}

	var (
		id    string
		place OrderPlace
	)

	err = inBatches(ctx, snapshot.tx, slices.Sorted(maps.Keys(versions)), func(skuID string, batch *pgx.Batch) {
		args := skuArgs(stockcount.OrderWalk{ActivityID: activityID, SKUID: skuID, Versions: versions[skuID]})
		eachRow(batch.Queue(orderPlacesSQL, args...), []any{&id, &place.UserID, &place.Version, &place.Bucket}, func() {
			sold.Ordered[skuID] = append(sold.Ordered[skuID], id)

			if unnamed[id] {
				place.SKUID = skuID
				sold.Unnamed[id] = place
			}
		})
	})

	return sold, failed("list the orders of a sale", err)
}

// orderPlacesSQL is [orderedSQL] with the columns of an [OrderPlace].
const orderPlacesSQL = `
	SELECT reservation_id, coalesce(user_id::text, ''), coalesce(activity_version::bigint, -1), coalesce(bucket_id::bigint, -1)
	FROM seckill.order_evidence WHERE ` + ofSKU

// unnamedClaims returns the ORDER claims since a time that may be the activity's, but lack the activity or the SKU.
func unnamedClaims(ctx context.Context, db querier, activityID string, since time.Time) (map[string]bool, error) {
	ids, err := query(ctx, db, pgx.RowTo[string], `
		SELECT reservation_id FROM seckill.reservation_claim
		WHERE outcome = 'ORDER' AND claimed_at >= $2 AND (activity_id IS NULL OR (activity_id = $1 AND sku_id IS NULL))`, activityID, since)

	unnamed := make(map[string]bool, len(ids))
	for _, id := range ids {
		unnamed[id] = true
	}

	return unnamed, err
}

func claimsWithoutOrder(ctx context.Context, db querier, activityID string, since time.Time) (map[string][]string, error) {
	type claim struct{ ID, SKUID string }
	// EXCEPT reads each side once, however outdated the statistics of a new sale are. The id comes first, which sorts faster.
	claims, err := query(ctx, db, pgx.RowToStructByPos[claim], `
		SELECT reservation_id, sku_id COLLATE "C" FROM seckill.reservation_claim
		WHERE outcome = 'ORDER' AND claimed_at >= $2 AND activity_id = $1 AND sku_id IS NOT NULL
		EXCEPT
		SELECT reservation_id COLLATE "C", sku_id COLLATE "C" FROM seckill.order_evidence WHERE activity_id = $1 AND reservation_id IS NOT NULL`,
		activityID, since)
	bySKU := map[string][]string{}
	for _, c := range claims {
		bySKU[c.SKUID] = append(bySKU[c.SKUID], c.ID)
	}
	return bySKU, err
}

// orderedSQL selects the reservations of a SKU's orders. Its parameters are [skuArgs].
const orderedSQL = `SELECT reservation_id FROM seckill.order_evidence WHERE ` + ofSKU

// OrderedReservations lists the reservations whose orders name one of a SKU's versions, or none.
func (s *Store) OrderedReservations(ctx context.Context, activityID, skuID string, versions []int64) ([]string, error) {
	return collect(ctx, s, "list the orders of a sale", pgx.RowTo[string], orderedSQL,
		skuArgs(stockcount.OrderWalk{ActivityID: activityID, SKUID: skuID, Versions: versions})...)
}

// NewestOrderClaims lists the reservations that were ordered last.
func (s *Store) NewestOrderClaims(ctx context.Context, limit int) ([]string, error) {
	return collect(ctx, s, "list the newest orders", pgx.RowTo[string],
		`SELECT reservation_id FROM seckill.reservation_claim WHERE outcome = 'ORDER' ORDER BY claimed_at DESC LIMIT $1`, limit)
}

// LostBucketTasks returns a config_missing task for each bucket.
func LostBucketTasks(scopes []reservation.Scope) []reservation.TaskReport {
	tasks := make([]reservation.TaskReport, len(scopes))
	for i, scope := range scopes {
		tasks[i] = reservation.TaskReport{Kind: reservation.TaskConfigMissing, Scope: scope.Tag(), Cause: reservation.CauseRedisLostIt, Count: 1}
	}
	return tasks
}
