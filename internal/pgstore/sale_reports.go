package pgstore

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// SaleReports holds the stored sale reports, and reads what a sale report is made from.
type SaleReports struct{ database }

// StoredSaleReport is what was stored of one version's sale report.
type StoredSaleReport struct {
	StoredAt   time.Time
	SaleReport json.RawMessage
}

// ReleasedReservation is a reservation that ended without an order.
type ReleasedReservation struct {
	ActivityID    string     `json:"activity_id"`
	SKUID         string     `json:"sku_id"`
	Version       int64      `json:"activity_version"`
	Bucket        int64      `json:"bucket_id"`
	ReservationID string     `json:"reservation_id"`
	UserID        string     `json:"user_id"` // empty: not known
	Outcome       string     `json:"outcome"`
	Reason        string     `json:"reason"`
	ReservedAt    *time.Time `json:"reserved_at"`
	DecidedAt     *time.Time `json:"decided_at"`
	HasOrder      bool       `json:"has_order"` // the user has an active order of the SKU all the same
}

// Save replaces a version's sale report and its released reservations, all or nothing. decided says that no
// reservation was waiting.
func (s SaleReports) Save(ctx context.Context, v reservation.VersionID, report any, decided bool, released []ReleasedReservation) error {
	return s.write(ctx, "store the account of "+v.String(), func(tx pgx.Tx) error {
		encoded, err := encodeJSON(report)
		if err != nil {
			return err
		}
		// This row's lock makes a second daemon wait.
		if _, err := tx.Exec(ctx, `
			INSERT INTO seckill.version_account (activity_id, sku_id, activity_version, decided, account) VALUES ($1, $2, $3, $4, $5::jsonb)
			ON CONFLICT (activity_id, sku_id, activity_version) DO UPDATE
			SET decided = excluded.decided, account = excluded.account, stored_at = excluded.stored_at, looked_at = NULL`, versionArgs(v, decided, encoded)...); err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, `DELETE FROM seckill.released_reservation WHERE `+ofVersion, versionArgs(v)...); err != nil {
			return err
		}
		for ; len(released) > 0 && err == nil; released = released[min(len(released), stockcount.DefaultBatch):] {
			err = insertReleased(ctx, tx, released[:min(len(released), stockcount.DefaultBatch)])
		}
		return err
	})
}

func insertReleased(ctx context.Context, tx pgx.Tx, page []ReleasedReservation) error {
	encoded, err := encodeJSON(page)
	if err != nil {
		return err
	}
	_, err = tx.Exec(ctx, `
		INSERT INTO seckill.released_reservation (activity_id, sku_id, activity_version, bucket_id, reservation_id, user_id, outcome, reason,
		                                          reserved_at, decided_at, has_order)
		SELECT activity_id, sku_id, activity_version, bucket_id, reservation_id, nullif(user_id, ''), outcome, reason, reserved_at, decided_at, has_order
		FROM jsonb_populate_recordset(NULL::seckill.released_reservation, $1::jsonb)`, encoded)
	return err
}

// List reads the stored sale report of each version: one, or none.
func (s SaleReports) List(ctx context.Context, versions []reservation.VersionID) ([][]StoredSaleReport, error) {
	return forEachVersion(ctx, s, "read the stored sale reports", versions, pgx.RowToStructByPos[StoredSaleReport],
		`SELECT stored_at, account FROM seckill.version_account WHERE `+ofVersion)
}

// forEachVersion runs a query for each version, which is in $1 to $3, in one round trip.
func forEachVersion[T any](ctx context.Context, s SaleReports, action string, versions []reservation.VersionID, scan pgx.RowToFunc[T], sql string) ([][]T, error) {
	if len(versions) == 0 {
		return nil, nil
	}
	found, err := forEach(ctx, s.runBatch, versions, sql, func(v reservation.VersionID) []any { return versionArgs(v) }, scan)
	return found, failed(action, err)
}

// StoredOrders is the orders that a version's stored sale report counts.
type StoredOrders struct {
	reservation.VersionID
	Active, Cancelled int64
	CheckedAt         time.Time // when that was last found to be right
}

// StoredOrders reads them for those of the versions that have a stored sale report.
func (s SaleReports) StoredOrders(ctx context.Context, versions []reservation.VersionID) ([]StoredOrders, error) {
	return collect(ctx, s, "read the stored sale reports", pgx.RowToStructByPos[StoredOrders], `
		SELECT v.activity_id, v.sku_id, v.activity_version, (buyers ->> 'ordered')::bigint, (buyers ->> 'cancelled')::bigint, checked_at
		FROM `+versionsInOrder+` CROSS JOIN LATERAL (
			SELECT account -> 'buyers' AS buyers, greatest(stored_at, looked_at) AS checked_at FROM seckill.version_account
			WHERE (activity_id, sku_id, activity_version) = (v.activity_id, v.sku_id, v.activity_version) OFFSET 0) AS a
		WHERE buyers ->> 'ordered' IS NOT NULL AND buyers ->> 'cancelled' IS NOT NULL`, versionColumns(versions)...)
}

// DueSaleReport is a version whose sale report may have to be stored.
type DueSaleReport struct {
	reservation.VersionID
	Last   bool // its retention is about to end
	Ended  bool // it has ended since its sale report was stored, or has none
	Stored bool // it has an earlier sale report
	// Consistent, SeenStock and SeenOrders are of that sale report: its verdict, and what it was counted from.
	Consistent            bool
	SeenStock, SeenOrders string
}

// versionsWithSaleReports is each version v within its retention, with its sale report a if that is stored. A closed
// version stopped selling at its last change, or before.
const versionsWithSaleReports = `
	(SELECT activity_id, sku_id, activity_version, max(ends_at) AS ends_at, min(retention_until) AS retention_until,
	        max(CASE state WHEN 'CLOSED' THEN least(ends_at, updated_at) ELSE ends_at END) AS sells_until
	 FROM seckill.scope WHERE retention_until > statement_timestamp() GROUP BY 1, 2, 3) AS v
	LEFT JOIN LATERAL (SELECT stored_at, looked_at, decided, account FROM seckill.version_account
	                   WHERE (activity_id, sku_id, activity_version) = (v.activity_id, v.sku_id, v.activity_version) OFFSET 0) AS a ON true`

// Due lists the versions that have ended since their sale report was stored, those whose retention ends within
// lead, and those whose sale report is due for another look, in that order of urgency. For a short retention, half of the
// time after the end takes the place of lead.
//
// Most orders change soon after the end. So the pause between two checks is a quarter of the time since then, and lead at
// most. It shrinks again before the retention ends, when the sale report becomes final. A week has about 70 looks.
func (s SaleReports) Due(ctx context.Context, lead time.Duration) ([]DueSaleReport, error) {
	return collect(ctx, s, "look for accounts to store", pgx.RowToStructByPos[DueSaleReport], `
		SELECT activity_id, sku_id, activity_version, last, ended, stored_at IS NOT NULL,
		       coalesce(account #>> '{comparison,verdict}' = 'consistent', false), coalesce(account ->> 'seen_stock', ''), coalesce(account ->> 'seen_orders', '')
		FROM `+versionsWithSaleReports+`
		CROSS JOIN LATERAL (SELECT retention_until - least($1::interval, greatest((retention_until - ends_at) / 2, '1 minute')) AS last_from,
		                           greatest(stored_at, looked_at) AS looked) AS t
		CROSS JOIN LATERAL (SELECT last_from <= statement_timestamp() AND coalesce(stored_at < last_from, true) AS last,
		                           sells_until <= statement_timestamp() AND coalesce(stored_at < sells_until, true) AS ended,
		                           CASE looked_at WHEN `+outdated+` THEN looked_at
		                           ELSE looked + greatest(least((looked - sells_until) / 4, $1, (retention_until - looked) / 2), '15 seconds') END AS next_look) AS due
		WHERE last OR ended OR greatest(sells_until, next_look) <= statement_timestamp()
		ORDER BY last OR ended DESC, CASE WHEN last OR ended THEN retention_until ELSE next_look END, 1, 2, 3`, lead)
}

// outdated is the looked_at of a sale report that is due at once.
const outdated = `'-infinity'`

// NoteOutdated makes those stored sale reports due whose orders differ from the counts, if their version ended at
// least endedFor ago. It skips a report that is just being stored or checked, because waiting could deadlock with
// [SaleReports.NoteCheckedAt].
//
// A count of fewer orders lacks archived ones, or those of an abandoned bucket. The report keeps those, so such a count
// matters only if it has more active orders, or more cancelled ones.
func (s SaleReports) NoteOutdated(ctx context.Context, counts map[reservation.VersionID]OrderCounts, endedFor time.Duration) error {
	var (
		versions          []reservation.VersionID
		active, cancelled []int64
	)

	for version, orders := range counts {
		versions = append(versions, version)
		active = append(active, orders.Active)
		cancelled = append(cancelled, orders.Cancelled)
	}

	_, err := s.pool.Exec(ctx, `
		UPDATE seckill.version_account SET looked_at = `+outdated+` WHERE (activity_id, sku_id, activity_version) IN (
			SELECT activity_id, sku_id, activity_version
			FROM unnest($1::text[], $2::text[], $3::bigint[], $4::bigint[], $5::bigint[]) AS v (activity_id, sku_id, activity_version, active, cancelled)
			JOIN seckill.version_account AS a USING (activity_id, sku_id, activity_version)
			CROSS JOIN LATERAL (SELECT (account #>> '{buyers,ordered}')::bigint, (account #>> '{buyers,cancelled}')::bigint) AS stored (active, cancelled)
			WHERE (v.active > stored.active OR v.cancelled > stored.cancelled)
			  AND (SELECT max(ends_at) FROM seckill.scope AS s
			       WHERE (s.activity_id, s.sku_id, s.activity_version) = (v.activity_id, v.sku_id, v.activity_version)) <= statement_timestamp() - $6::interval
			FOR NO KEY UPDATE OF a SKIP LOCKED)`,
		append(versionColumns(versions), active, cancelled, endedFor)...)

	return failed("compare the stored sale reports with the reconciliation", err)
}

// NoteCheckedAt puts off the next look at the stored sale reports of the versions.
func (s SaleReports) NoteCheckedAt(ctx context.Context, versions []reservation.VersionID) error {
	_, err := s.pool.Exec(ctx, `UPDATE seckill.version_account AS a SET looked_at = statement_timestamp() FROM `+versionsInOrder+`
		WHERE (a.activity_id, a.sku_id, a.activity_version) = (v.activity_id, v.sku_id, v.activity_version)`, versionColumns(versions)...)
	return failed("record the check of the stored sale reports", err)
}

// OrderMarks returns a text for each version that changes whenever one of its orders is made, paid or cancelled.
// Orders that name no version count for each. Nothing but the counts is sent.
func (s SaleReports) OrderMarks(ctx context.Context, versions []reservation.VersionID) ([]string, error) {
	const action = "count the orders of sales that have ended"
	paid, _, err := paidColumn(ctx, s.pool)
	if err != nil {
		return nil, failed(action, err)
	}
	found, err := forEach(ctx, s.pool.runBySKU, versions, `
		SELECT concat_ws(' ', count(*) FILTER (WHERE active), count(*) FILTER (WHERE NOT active), count(*) FILTER (WHERE active AND `+paid+`), count(*))
		FROM seckill.order_evidence WHERE activity_id = $1 AND sku_id = $2 AND reservation_id IS NOT NULL AND `+ofVersionOrNone("$3"),
		func(v reservation.VersionID) []any { return versionArgs(v) }, pgx.RowTo[string])
	return slices.Concat(found...), failed(action, err)
}

// paidColumn is the column paid of the view, or NULL if the view has none.
func paidColumn(ctx context.Context, db querier) (column string, exists bool, err error) {
	err = db.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pg_attribute
		WHERE attrelid = to_regclass('seckill.order_evidence') AND attname = 'paid' AND atttypid = 'boolean'::regtype)`).Scan(&exists)
	if exists {
		return `paid`, true, err
	}
	return `NULL::boolean`, false, err
}

// Decided lists the versions within their retention whose stored sale report knows how every reservation ended.
func (s SaleReports) Decided(ctx context.Context) ([]reservation.VersionID, error) {
	return collect(ctx, s, "list the stored sale reports", pgx.RowToStructByPos[reservation.VersionID], `
		SELECT activity_id, sku_id, activity_version FROM `+versionsWithSaleReports+` WHERE decided AND stored_at >= sells_until`)
}

// Complete returns those of the versions whose report was stored after their sale, from every bucket, with nobody waiting.
func (s SaleReports) Complete(ctx context.Context, versions []reservation.VersionID) ([]reservation.VersionID, error) {
	return collect(ctx, s, "list the complete sale reports", pgx.RowToStructByPos[reservation.VersionID], `
		SELECT activity_id, sku_id, activity_version FROM `+versionsWithSaleReports+`
		WHERE (activity_id, sku_id, activity_version) IN (SELECT unnest($1::text[]), unnest($2::text[]), unnest($3::bigint[]))
		  AND decided AND stored_at >= sells_until AND account #> '{unread,0}' IS NULL`, versionColumns(versions)...)
}

const releasedSQL = `SELECT activity_id, sku_id, activity_version, bucket_id, reservation_id, coalesce(user_id, ''), outcome, reason,
	reserved_at, decided_at, has_order FROM seckill.released_reservation WHERE `

// ReleasedOfVersions reads the released reservations that were stored with each version's sale report.
func (s SaleReports) ReleasedOfVersions(ctx context.Context, versions ...reservation.VersionID) ([][]ReleasedReservation, error) {
	return forEachVersion(ctx, s, "read the released reservations", versions, pgx.RowToStructByPos[ReleasedReservation], releasedSQL+ofVersion)
}

// ReleasedOfUser reads those of one user, in all stored sale reports.
func (s SaleReports) ReleasedOfUser(ctx context.Context, userID string) ([]ReleasedReservation, error) {
	return collect(ctx, s, "read a user's released reservations", pgx.RowToStructByPos[ReleasedReservation], releasedSQL+`user_id = $1`, storable(userID))
}

// IsOperator reports whether the login has the role seckill_operator.
func (s *Store) IsOperator(ctx context.Context) (is bool, err error) {
	err = s.pool.QueryRow(ctx, `SELECT pg_has_role('seckill_operator', 'USAGE')`).Scan(&is)
	return is, failed("read the roles of the login", err)
}

// SaleOrder is what the orders of one reservation say, all their lines taken together.
type SaleOrder struct {
	ReservationID   string
	UserID          string
	Version, Bucket int64 // by the order or its claim; -1: neither names it
	Active          int64 // active orders; more than one is a fault
	Cancelled       bool  // every line is known to be inactive
	Paid            *bool // of its active lines; nil: the view does not say

	OrderStamps
}

// OrdersWanted asks for the orders of some versions of a SKU, and for those that name no version.
type OrdersWanted struct {
	SKUID    string
	Versions []int64
	Take     func(SaleOrder)
}

// EachSaleOrder reads the wanted orders of an activity, in a fixed number of round trips. It reports whether the view
// has the column paid. It refuses a standby.
func (s SaleReports) EachSaleOrder(ctx context.Context, activityID string, wanted []OrdersWanted) (hasPaid bool, err error) {
	err = s.withoutJIT(ctx, "read the orders of the sale", func(tx pgx.Tx) error {
		if err := mustBePrimary(ctx, tx); err != nil {
			return err
		}
		var paid string
		if paid, hasPaid, err = paidColumn(ctx, tx); err != nil {
			return err
		}
		sql := `
			SELECT o.reservation_id, coalesce(o.user_id, ''), coalesce(o.version, c.activity_version, -1), coalesce(o.bucket, c.bucket_id, -1),
			       o.active, o.cancelled, o.paid, o.created_at, c.claimed_at, coalesce(c.backfilled, false)
			FROM (SELECT reservation_id, min(user_id) AS user_id, min(activity_version) AS version, min(bucket_id) AS bucket,
			             count(DISTINCT coalesce(order_id, '')) FILTER (WHERE active) AS active, bool_and(active IS FALSE) AS cancelled,
			             bool_and(` + paid + `) FILTER (WHERE active) AS paid, min(created_at) FILTER (WHERE isfinite(created_at)) AS created_at
			      FROM seckill.order_evidence
			      WHERE activity_id = $1 AND sku_id = $2 AND reservation_id IS NOT NULL AND (activity_version = ANY ($3) OR activity_version IS NULL)
			      GROUP BY reservation_id) AS o
			` + claimOfOrder + `
			WHERE coalesce(coalesce(o.version, c.activity_version) = ANY ($3), true)`
		var batch pgx.Batch
		var o SaleOrder
		var created, claimed *time.Time
		columns := []any{&o.ReservationID, &o.UserID, &o.Version, &o.Bucket, &o.Active, &o.Cancelled, &o.Paid, &created, &claimed, &o.Backfilled}
		for _, w := range wanted {
			eachRow(batch.Queue(sql, activityID, w.SKUID, w.Versions), columns, func() {
				o.CreatedAt, o.ClaimedAt = moment(created), moment(claimed)
				w.Take(o)
				o.Paid = nil // or the next row would be read into the same place
			})
		}
		return tx.SendBatch(ctx, &batch).Close()
	})
	return hasPaid, err
}

// UnorderedClaims lists for each version the reservations whose claim names it and excludes an order. Their bucket may be -1.
func (s SaleReports) UnorderedClaims(ctx context.Context, versions ...reservation.VersionID) ([][]reservation.Ref, error) {
	const claims = `SELECT reservation_id, activity_id, sku_id, activity_version, coalesce(bucket_id, -1) FROM seckill.reservation_claim WHERE ` + ofVersion
	return forEachVersion(ctx, s, "read the refusals and releases", versions, func(row pgx.CollectableRow) (ref reservation.Ref, _ error) {
		err := row.Scan(&ref.ID, &ref.Scope.ActivityID, &ref.Scope.SKUID, &ref.Scope.Version, &ref.Scope.Bucket)
		return ref, err
	}, claims+` AND outcome = 'FENCED' UNION ALL `+claims+` AND outcome = 'REJECTED'`)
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

// AuditedScopes selects the audit entries of some buckets.
type AuditedScopes struct {
	Scopes []reservation.Scope
	Before map[string]time.Time // by tag; a bucket that is not listed has no limit
}

func (a AuditedScopes) args() []any { return []any{splitScopes(a.Scopes).tags, a.Before} }

// ofAuditedScopes is the condition whose parameters are [AuditedScopes.args].
const ofAuditedScopes = `scope = ANY ($1) AND at < coalesce(($2::jsonb ->> scope)::timestamptz, 'infinity')`

// Decisions reads them for each group of scopes, the newest first.
func (s SaleReports) Decisions(ctx context.Context, groups []AuditedScopes) ([][]Decision, error) {
	found, err := forEach(ctx, s.runBatch, groups, `
		SELECT CASE WHEN action <> 'repair_ended' THEN substr(action, length('task_') + 1) WHEN detail ? 'task' THEN 'approved' ELSE 'repaired' END,
		       coalesce(detail ->> 'kind', detail ->> 'check', ''),
		       actor, CASE WHEN detail ? 'check' THEN '' ELSE reason END, count(*), max(at)
		FROM seckill.audit_log
		WHERE `+ofAuditedScopes+` AND action IN ('repair_ended', 'task_resolved', 'task_rejected')
		  AND (action <> 'repair_ended' OR detail ->> 'outcome' = 'applied' OR detail ->> 'outcome' LIKE 'done:%')
		GROUP BY 1, 2, 3, 4 ORDER BY 6 DESC, 1, 2`, AuditedScopes.args, pgx.RowToStructByPos[Decision])
	return found, failed("read the audit trail", err)
}

// Restores counts the reservations that Redis had lost and that were restored from their orders.
type Restores struct {
	All        int64
	HandedOver int64 // those that are in no [Decision], because a worker gave them a free unit
}

// restoredByRepair selects the audit entries whose subject is a reservation that took a unit again.
const restoredByRepair = `action = 'repair_ended' AND (detail ->> 'check' = 'lost_reservation' AND detail ->> 'outcome' LIKE 'done:%'
	OR detail ->> 'action' IN ('restore', 'restore_released') AND detail ->> 'outcome' = 'applied')`

// ReasonRebuilt is the reason of the audit entry of a reservation that a rebuild restores.
const ReasonRebuilt = "its bucket is being rebuilt"

// Restores counts them for each group of scopes. A reservation counts once, however many entries name it. One that was
// returned first is a late payment, not a loss, unless a rebuild has restored it.
func (s SaleReports) Restores(ctx context.Context, groups []AuditedScopes) ([]Restores, error) {
	found, err := forEach(ctx, s.runBatch, groups, `
		WITH entries (reservation, id, action, rebuilt) AS (
			SELECT subject, id, action, reason = '`+ReasonRebuilt+`' FROM seckill.audit_log WHERE `+ofAuditedScopes+` AND `+restoredByRepair+`
			UNION ALL
			SELECT jsonb_array_elements_text(detail -> 'reservations'), id, action, false FROM seckill.audit_log WHERE `+ofAuditedScopes+` AND action = 'order_got_unit'
			UNION ALL
			SELECT jsonb_array_elements_text(detail -> 'reservations'), id, action, false FROM seckill.audit_log WHERE `+ofAuditedScopes+` AND action = 'return'
		)
		SELECT count(*), count(*) FILTER (WHERE NOT repaired) FROM (
			SELECT bool_or(action = 'repair_ended') AS repaired FROM entries
			GROUP BY reservation HAVING bool_or(rebuilt) OR min(id) FILTER (WHERE action <> 'return') = min(id)) AS restored`,
		AuditedScopes.args, pgx.RowToStructByPos[Restores])
	return slices.Concat(found...), failed("count the restored reservations", err)
}

// CurrentSince returns when each version of an activity first became its current one.
func (s SaleReports) CurrentSince(ctx context.Context, activityID string) (since map[int64]time.Time, err error) {
	err = s.pool.QueryRow(ctx, `
		SELECT jsonb_object_agg(activity_version, since) FROM (
			SELECT activity_version, min(current_since) AS since FROM seckill.scope_allocation
			WHERE activity_id = $1 AND current_since IS NOT NULL GROUP BY activity_version) AS versions`, activityID).Scan(&since)
	return since, failed("read the versions of the activity", err)
}

// FirstClosed returns when each bucket of an activity was first closed, by tag, as far as the audit trail shows.
func (s SaleReports) FirstClosed(ctx context.Context, activityID string) (closed map[string]time.Time, err error) {
	err = s.pool.QueryRow(ctx, `
		SELECT jsonb_object_agg(tag, first.at) FROM seckill.scope,
			format('a:%s:s:%s:v:%s:b:%s', activity_id, sku_id, activity_version, bucket_id) AS tag,
			LATERAL (SELECT at FROM seckill.audit_log AS entry
			         WHERE action = 'scope_state' AND entry.scope = tag AND detail ->> 'state' = 'CLOSED' ORDER BY id LIMIT 1) AS first
		WHERE activity_id = $1 AND state = 'CLOSED'`, activityID).Scan(&closed)
	return closed, failed("read when the buckets were closed", err)
}
