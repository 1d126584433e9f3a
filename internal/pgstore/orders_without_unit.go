package pgstore

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
)

// UnitPatience is for how long an order may wait for the next free unit before the status summary names it. With the time to
// notice the payment and to make the call, that stays under two minutes.
const UnitPatience = 80 * time.Second

// unitWaitsRead bounds [Store.LongUnitWaits], which each reading of the status summary calls.
const unitWaitsRead = 1000

// UnitWait is an order that was noted as lacking a unit.
type UnitWait struct {
	reservation.Ref
	Lasted time.Duration
	// BeyondQuota marks a late payment that the shop's table covers: see [ledger.Chain.CoversExcess]. The store leaves it false.
	BeyondQuota bool
}

// LongUnitWaits lists the oldest orders that are still active, have been noted for [UnitPatience], and that nobody has
// accepted. A note is only a hint: Redis may have given the order its unit since.
//
// If there are too many, the versions share the limit. Covered late payments wait until retention ends, and those of one version
// must not hide another's oversale.
func (s *Store) LongUnitWaits(ctx context.Context) ([]UnitWait, error) {
	waits, err := collect(ctx, s, "read the orders that lack a unit", func(row pgx.CollectableRow) (w UnitWait, err error) {
		err = row.Scan(&w.Scope.ActivityID, &w.Scope.SKUID, &w.Scope.Version, &w.Scope.Bucket, &w.ID, &w.Lasted)
		return w, err
	}, `SELECT activity_id, sku_id, activity_version, bucket_id, reservation_id, statement_timestamp() - noted_at FROM (
			SELECT activity_id, sku_id, activity_version, bucket_id, reservation_id, noted_at
			FROM seckill.order_without_unit JOIN seckill.scope USING (activity_id, sku_id, activity_version, bucket_id)
			WHERE noted_at <= statement_timestamp() - $1::interval AND retention_until > statement_timestamp()
			  AND NOT EXISTS (SELECT FROM seckill.accepted_difference WHERE subject = reservation_id)
			ORDER BY row_number() OVER (PARTITION BY activity_id, sku_id, activity_version ORDER BY noted_at), noted_at LIMIT $2) AS oldest
		ORDER BY noted_at`, UnitPatience, unitWaitsRead)
	if err != nil || len(waits) == 0 {
		return nil, err
	}
	ids := make([]string, len(waits))
	for i, w := range waits {
		ids[i] = w.ID
	}
	records, err := s.Records(ctx, ids)
	return slices.DeleteFunc(waits, func(w UnitWait) bool {
		return !slices.ContainsFunc(records[w.ID].Orders, func(o reservation.Order) bool { return o.Active })
	}), err
}

// NoteLatePayments records that the orders of these reservations have just begun to wait for the next free unit.
func (s *Store) NoteLatePayments(ctx context.Context, refs []reservation.Ref, actor string) error {
	return s.noteWaiting(ctx, refs, actor, 0)
}

// NoteOrdersWithoutUnit is [Store.NoteLatePayments] for orders that a reconciliation has found. Nobody knows since when they
// wait, so those that have no note yet count as having waited too long.
func (s *Store) NoteOrdersWithoutUnit(ctx context.Context, refs []reservation.Ref, actor string) error {
	return s.noteWaiting(ctx, refs, actor, UnitPatience)
}

// noteWaiting also drops the notes of scopes whose retention is over.
func (s *Store) noteWaiting(ctx context.Context, refs []reservation.Ref, actor string, waited time.Duration) error {
	return s.change(ctx, "note the orders that lack a unit", func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `DELETE FROM seckill.order_without_unit AS o WHERE NOT EXISTS (
			SELECT FROM seckill.scope AS s WHERE s.retention_until > statement_timestamp()
			AND (s.activity_id, s.sku_id, s.activity_version, s.bucket_id) = (o.activity_id, o.sku_id, o.activity_version, o.bucket_id))`)
		if err != nil {
			return err
		}
		return changeAuthorityRecords(ctx, tx, refs, AuditEntry{Actor: actor, Action: "order_lacks_unit", Reason: "the order is active, and Redis holds no unit for it"}, `
			INSERT INTO seckill.order_without_unit (activity_id, sku_id, activity_version, bucket_id, reservation_id, noted_at)
			SELECT $1, $2, $3, $4, unnest($5::text[]), clock_timestamp() - make_interval(secs => $6)
			ON CONFLICT DO NOTHING RETURNING reservation_id`, waited.Seconds())
	})
}

// ForgetOrdersWithoutUnit drops the notes of orders that have got their unit, and of others that no longer wait for one.
func (s *Store) ForgetOrdersWithoutUnit(ctx context.Context, served, others []reservation.Ref, actor string) error {
	const forget = `DELETE FROM seckill.order_without_unit WHERE ` + ofVersion + ` AND bucket_id = $4 AND reservation_id = ANY ($5) RETURNING reservation_id`
	return s.change(ctx, "forget the orders that lacked a unit", func(tx pgx.Tx) error {
		if err := changeAuthorityRecords(ctx, tx, others, AuditEntry{}, forget); err != nil {
			return err
		}
		return changeAuthorityRecords(ctx, tx, served, AuditEntry{Actor: actor, Action: "order_got_unit", Reason: "it came before any buyer"}, forget)
	})
}

// changeAuthorityRecords runs the statement for each scope. Unless the entry is empty, it is written with the ids that changed.
func changeAuthorityRecords(ctx context.Context, tx pgx.Tx, refs []reservation.Ref, entry AuditEntry, statement string, more ...any) error {
	byTag := map[string][]reservation.Ref{}
	for _, ref := range refs {
		byTag[ref.Scope.Tag()] = append(byTag[ref.Scope.Tag()], ref)
	}
	for _, tag := range slices.Sorted(maps.Keys(byTag)) { // one order for all, so that none deadlocks
		var ids []string
		for _, ref := range byTag[tag] {
			ids = append(ids, ref.ID)
		}
		slices.Sort(ids)
		scope := byTag[tag][0].Scope
		changed, err := query(ctx, tx, pgx.RowTo[string], statement, append(versionArgs(scope.VersionID(), scope.Bucket, ids), more...)...)
		if err == nil && len(changed) > 0 && entry.Action != "" {
			entry.Scope, entry.Detail = tag, map[string]any{"reservations": changed}
			err = addAudit(ctx, tx, entry)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Owed says what may come before buyers in a version.
type Owed struct {
	Orders      []reservation.Ref // noted as lacking a unit, the oldest first
	Withdrawals bool              // it has booked withdrawals or has withheld units, which Redis may still hold
}

// OwedAtOnce bounds the orders of one version in [Store.Owed].
const OwedAtOnce = 1000

// Owed lists those of the versions that have such orders or withdrawals. It is one query, and mostly finds nothing.
func (s *Store) Owed(ctx context.Context, versions []reservation.VersionID) (map[reservation.VersionID]Owed, error) {
	const action = "look for orders and withdrawals that wait for a unit"
	rows, err := s.pool.Query(ctx, `
		SELECT v.place, o.bucket_id, o.reservation_id FROM `+versionsInOrder+` CROSS JOIN LATERAL (
			(SELECT bucket_id, reservation_id FROM seckill.order_without_unit AS t WHERE `+sameAsListed+` ORDER BY noted_at, reservation_id LIMIT $4)
			UNION ALL (SELECT bucket_id, '' FROM seckill.stock_supply AS t WHERE `+sameAsListed+` AND amount < 0 AND booked > 0 LIMIT 1)
			UNION ALL (SELECT 0, '' FROM seckill.scope_allocation AS t WHERE `+sameAsListed+` AND bookings > 0)) AS o`,
		append(versionColumns(versions), OwedAtOnce)...)
	if err != nil {
		return nil, failed(action, err)
	}
	found := map[reservation.VersionID]Owed{}
	var place int
	var bucket int64
	var id string
	_, err = pgx.ForEachRow(rows, []any{&place, &bucket, &id}, func() error {
		v := versions[place-1]
		owed := found[v]
		if id == "" {
			owed.Withdrawals = true
		} else {
			owed.Orders = append(owed.Orders, reservation.Ref{Scope: v.Scope(bucket), ID: id})
		}
		found[v] = owed
		return nil
	})
	return found, failed(action, err)
}
