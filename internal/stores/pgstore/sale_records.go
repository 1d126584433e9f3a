package pgstore

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
)

// SaleOrder is what the orders of one reservation say, all their lines taken together.
type SaleOrder struct {
	ReservationID   string
	UserID          string
	Version, Bucket int64 // by the order or its claim; -1: neither names it
	Active          int64 // active orders; more than one is a fault
	Cancelled       bool  // every line is known to be inactive
	Paid            *bool // of its active lines; nil: the view does not say
	CreatedAt       time.Time
	ClaimedAt       time.Time
}

// EachSaleOrder calls do for the orders of some versions of a SKU, and for those that name no version. It reports
// whether the view has the column paid. It refuses a standby.
func (s *Store) EachSaleOrder(ctx context.Context, activityID, skuID string, versions []int64, do func(SaleOrder)) (hasPaid bool, err error) {
	// Compiling the query would take longer than running it.
	err = pgx.BeginTxFunc(ctx, s.pool, pgx.TxOptions{BeginQuery: `BEGIN READ ONLY; SET LOCAL jit = off`}, func(tx pgx.Tx) error {
		if err := mustBePrimary(ctx, tx); err != nil {
			return err
		}
		if err := tx.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pg_attribute
			WHERE attrelid = to_regclass('seckill.order_evidence') AND attname = 'paid' AND atttypid = 'boolean'::regtype)`).Scan(&hasPaid); err != nil {
			return err
		}
		paid := `NULL::boolean`
		if hasPaid {
			paid = `bool_and(paid) FILTER (WHERE active)`
		}
		rows, err := tx.Query(ctx, `
			SELECT o.reservation_id, coalesce(o.user_id, ''), coalesce(o.version, c.activity_version, -1), coalesce(o.bucket, c.bucket_id, -1),
			       o.active, o.cancelled, o.paid, o.created_at, c.claimed_at
			FROM (SELECT reservation_id, min(user_id) AS user_id, min(activity_version) AS version, min(bucket_id) AS bucket,
			             count(DISTINCT order_id) FILTER (WHERE active) AS active, bool_and(active IS FALSE) AS cancelled, `+paid+` AS paid,
			             min(created_at) AS created_at
			      FROM seckill.order_evidence
			      WHERE activity_id = $1 AND sku_id = $2 AND reservation_id IS NOT NULL AND (activity_version = ANY ($3) OR activity_version IS NULL)
			      GROUP BY reservation_id) AS o
			LEFT JOIN LATERAL (SELECT activity_version, bucket_id, claimed_at FROM seckill.reservation_claim
			                   WHERE reservation_id = o.reservation_id COLLATE "C" OFFSET 0) AS c ON true
			WHERE coalesce(coalesce(o.version, c.activity_version) = ANY ($3), true)`, activityID, skuID, versions)
		if err != nil {
			return err
		}
		var o SaleOrder
		var created, claimed *time.Time
		_, err = pgx.ForEachRow(rows, []any{&o.ReservationID, &o.UserID, &o.Version, &o.Bucket, &o.Active, &o.Cancelled, &o.Paid, &created, &claimed}, func() error {
			o.CreatedAt, o.ClaimedAt = moment(created), moment(claimed)
			do(o)
			o.Paid = nil // or the next row would be read into the same place
			return nil
		})
		return err
	})
	return hasPaid, failed("read the orders of the sale", err)
}

// UnorderedClaims lists the reservations whose claim names the version and excludes an order. Their bucket may be -1.
func (s *Store) UnorderedClaims(ctx context.Context, v reservation.VersionID) ([]reservation.Ref, error) {
	return collect(ctx, s, "read the refusals and releases of "+v.String(), func(row pgx.CollectableRow) (reservation.Ref, error) {
		ref := reservation.Ref{Scope: v.Scope(0)}
		err := row.Scan(&ref.ID, &ref.Scope.Bucket)
		return ref, err
	}, `SELECT reservation_id, coalesce(bucket_id, -1) FROM seckill.reservation_claim WHERE outcome = 'FENCED' AND `+ofVersion+`
		UNION ALL
		SELECT reservation_id, coalesce(bucket_id, -1) FROM seckill.reservation_claim WHERE outcome = 'REJECTED' AND `+ofVersion, versionArgs(v)...)
}

// Decision counts alike entries of the audit trail: repairs that were carried out, and tasks that were ended.
type Decision struct {
	Action string // repaired, approved, resolved or rejected
	Kind   string // of the task, or the check
	Actor  string
	Reason string // empty for a repair
	Count  int64
	Last   time.Time
}

// Decisions reads them for some scopes, the newest first.
func (s *Store) Decisions(ctx context.Context, scopes []reservation.Scope) ([]Decision, error) {
	return collect(ctx, s, "read the audit trail", pgx.RowToStructByPos[Decision], `
		SELECT CASE WHEN action <> 'repair_ended' THEN substr(action, length('task_') + 1) WHEN detail ? 'task' THEN 'approved' ELSE 'repaired' END,
		       coalesce(detail ->> 'kind', detail ->> 'check', ''), actor, CASE WHEN detail ? 'check' THEN '' ELSE reason END, count(*), max(at)
		FROM seckill.audit_log
		WHERE scope = ANY ($1) AND action IN ('repair_ended', 'task_resolved', 'task_rejected')
		  AND (action <> 'repair_ended' OR detail ->> 'outcome' = 'applied' OR detail ->> 'outcome' LIKE 'done:%')
		GROUP BY 1, 2, 3, 4 ORDER BY 6 DESC, 1, 2`, splitScopes(scopes).tags)
}

// CarriedUnits went from a rolled version to a later one after the roll, as a supply.
type CarriedUnits struct{ From, To, Units int64 }

// CarriedInto reads those that went into some scopes of one SKU. It goes by the audit trail, since a purge deletes the journal.
func (s *Store) CarriedInto(ctx context.Context, scopes []reservation.Scope) ([]CarriedUnits, error) {
	return collect(ctx, s, "read the audit trail", pgx.RowToStructByPos[CarriedUnits], `
		SELECT (detail ->> 'from_version')::bigint, split_part(scope, ':', 6)::bigint, sum((detail ->> 'units')::bigint)::bigint
		FROM seckill.audit_log WHERE scope = ANY ($1) AND action = 'supply_begun' AND detail ->> 'kind' = 'carried' GROUP BY 1, 2`, splitScopes(scopes).tags)
}

// ReturnedAt is when the daemon last set about returning the unit of a reservation's cancelled order. It is zero if it never did.
func (s *Store) ReturnedAt(ctx context.Context, ref reservation.Ref) (time.Time, error) {
	var at *time.Time
	err := s.pool.QueryRow(ctx, `SELECT max(at) FROM seckill.audit_log WHERE action = 'return' AND scope = $1 AND detail -> 'reservations' ? $2`,
		ref.Scope.Tag(), ref.ID).Scan(&at)
	return moment(at), failed("read the audit trail", err)
}
