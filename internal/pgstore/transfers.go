package pgstore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// Versions lists live versions with their buckets and transfers. It goes by the earlier of
// PostgreSQL's clock and ours, so that a clock that is ahead hides no version on sale.
func (s *Store) Versions(ctx context.Context, f transfer.Filter) ([]transfer.Version, error) {
	const action = "list the versions for transfers"

	from := scopesWithVersions
	args := []any{f.ActivityID, f.SKUID, reconcile.RetentionMargin, f.Version, f.Several, f.Journalled, time.Now()}

	if f.Journalled && f.ActivityID == "" {
		candidates, err := s.journalledVersions(ctx)
		if err != nil || len(candidates) == 0 {
			return nil, err
		}

		from = scopesOfListedVersions
		args = append(args, versionColumns(candidates)...)
	}

	rows, err := s.pool.Query(ctx, `
		SELECT s.activity_id, s.sku_id, s.activity_version, coalesce(a.allocated, a.total), a.buckets, a.withheld_level, s.starts_at, s.ends_at, s.retention_until, clock_timestamp(),
		       `+bucketColumns+`
		FROM `+from+`
		WHERE `+chosenSKUs(f.ActivityID, f.SKUID)+` AND `+onlyIf(f.Version != nil, `s.activity_version = $4`)+`
		  AND s.retention_until > least(statement_timestamp(), $7) + $3 AND (NOT $5 OR a.buckets > 1)
		  AND (NOT $6 OR a.bookings > 0 OR EXISTS (SELECT FROM `+journal+`
		       WHERE (t.activity_id, t.sku_id, t.activity_version) = (s.activity_id, s.sku_id, s.activity_version)))
		ORDER BY s.activity_id, s.sku_id, s.activity_version, s.bucket_id`, args...)
	if err != nil {
		return nil, failed(action, err)
	}
	var versions []transfer.Version
	at := map[reservation.VersionID]int{}
	var v transfer.Version
	var b reservation.Bucket
	_, err = pgx.ForEachRow(rows, []any{
		&v.Key.ActivityID, &v.Key.SKUID, &v.Key.Version, &v.Allocated, &v.Count, &v.Level, &v.StartsAt, &v.EndsAt, &v.RetentionUntil, &v.ReadAt,
		&b.ID, &b.Initial, &b.Confirmed, &b.Expired, &b.RetentionMS, &b.State, &b.Held, &b.Supplied, &b.Rebuilding, &b.Drained,
	}, func() error {
		i, known := at[v.Key]
		if !known {
			i = len(versions)
			at[v.Key] = i
			versions = append(versions, v)
		}
		versions[i].Buckets = append(versions[i].Buckets, b)
		return nil
	})
	if err != nil || len(versions) == 0 {
		return nil, failed(action, err)
	}
	transfers, err := s.transfersOf(ctx, versions)
	for _, t := range transfers {
		v := &versions[at[t.Key]]
		v.Transfers = append(v.Transfers, t)
	}
	return versions, err
}

// scopesOfListedVersions is [scopesWithVersions] for the versions in $8 to $10.
//
//nolint:unqueryvet // the outer query names the columns
const scopesOfListedVersions = `unnest($8::text[], $9::text[], $10::bigint[]) AS listed (activity, sku, version) CROSS JOIN LATERAL (
	SELECT * FROM seckill.scope WHERE (activity_id, sku_id, activity_version) = (listed.activity, listed.sku, listed.version) OFFSET 0) AS s ` + withItsVersion

// journalledVersions lists the live versions that have bookings or rows in the journal, and perhaps some that are over.
// Most versions have neither, so it searches the journal once for each activity instead of once for each version.
func (s *Store) journalledVersions(ctx context.Context) ([]reservation.VersionID, error) {
	scopes, _, err := s.Registry.inMemory.liveAndRecent(ctx)
	if err != nil || len(scopes) == 0 {
		return nil, err
	}

	var booked []reservation.VersionID

	oldest := map[string]reservation.VersionID{} // by activity

	for i := range scopes {
		v := scopes[i].Scope.VersionID()
		if scopes[i].Revision > 0 {
			booked = append(booked, v)
		}
		if known, has := oldest[v.ActivityID]; !has || v.Version < known.Version {
			oldest[v.ActivityID] = v
		}
	}

	return collect(ctx, s, "list the versions with transfers", pgx.RowToStructByPos[reservation.VersionID], `
		SELECT j.activity_id, j.sku_id, j.activity_version FROM `+versionsInOrder+` CROSS JOIN LATERAL (
			SELECT activity_id, sku_id, activity_version FROM `+journal+`
			WHERE t.activity_id = v.activity_id AND t.activity_version >= v.activity_version OFFSET 0) AS j
		UNION SELECT activity, sku, version FROM unnest($4::text[], $5::text[], $6::bigint[]) AS booked (activity, sku, version)`,
		slices.Concat(versionColumns(slices.Collect(maps.Values(oldest))), versionColumns(booked))...)
}

// transfersOf reads the journal of these versions, the oldest rows first.
func (s *Store) transfersOf(ctx context.Context, versions []transfer.Version) ([]transfer.Transfer, error) {
	var activities, skus []string
	var numbers []int64
	for _, v := range versions {
		activities, skus, numbers = append(activities, v.Key.ActivityID), append(skus, v.Key.SKUID), append(numbers, v.Key.Version)
	}
	//nolint:unqueryvet // the subquery names the columns
	return collect(ctx, s, "read the journal of transfers", scanTransfer, `
		SELECT * FROM `+journal+`
		WHERE (activity_id, sku_id, activity_version) IN
			(SELECT a, s, v FROM unnest($1::text[], $2::text[], $3::bigint[]) AS of_version (a, s, v))
		ORDER BY created_at, transfer_id`, activities, skus, numbers)
}

// journal is transfers and stock adjustments as one table. The bucket −1 is [transfer.Shop].
const journal = `(
	SELECT transfer_id, activity_id, sku_id, activity_version, donor_bucket, receiver_bucket, amount, state, reason,
	       created_by, created_at, updated_at, 0::bigint AS booked, '' AS request_id, '' AS refund_of, '' AS kind
	FROM seckill.bucket_transfer
	UNION ALL
	SELECT supply_id, activity_id, sku_id, activity_version, CASE WHEN amount < 0 THEN bucket_id ELSE -1 END,
	       CASE WHEN amount > 0 THEN bucket_id ELSE -1 END, abs(amount), state, reason,
	       created_by, created_at, updated_at, booked, request_id, coalesce(refund_of, ''), CASE WHEN kind = 'supply' THEN '' ELSE kind END
	FROM seckill.stock_supply) AS t`

// TransferFilter selects rows of the journal. An unset field matches all.
type TransferFilter struct {
	reservation.Selection // its bucket is ignored
	ID                    string
	Open                  bool // only rows that the journal shows as unfinished
	Adjustments           bool // only stock adjustments
	Limit                 int  // 0: no limit
}

// Transfers lists rows of the journal, the newest first.
func (s *Store) Transfers(ctx context.Context, f TransferFilter) ([]transfer.Transfer, error) {
	//nolint:unqueryvet // the subquery names the columns
	return collect(ctx, s, "read the journal of transfers", scanTransfer, `
		SELECT * FROM `+journal+`
		WHERE `+chosenSKUs(f.ActivityID, f.SKUID)+` AND `+onlyIf(f.ID != "", `transfer_id = $3`)+`
		  AND `+onlyIf(f.Version != nil, `activity_version = $4`)+` AND (NOT $5 OR state IN ('PLANNED', 'OUT')) AND (NOT $7 OR request_id <> '')
		ORDER BY created_at DESC, transfer_id DESC LIMIT nullif($6, 0)`,
		f.ActivityID, f.SKUID, f.ID, f.Version, f.Open, f.Limit, f.Adjustments)
}

// Transfer is one row of the journal, or [ErrNotFound].
func (s *Store) Transfer(ctx context.Context, id string) (transfer.Transfer, error) {
	//nolint:unqueryvet // the subquery names the columns
	found, err := collect(ctx, s, "read a transfer", scanTransfer, `SELECT * FROM `+journal+` WHERE transfer_id = $1`, id)
	return first(found, err, "transfer "+id)
}

func scanTransfer(row pgx.CollectableRow) (transfer.Transfer, error) {
	var t transfer.Transfer
	err := row.Scan(&t.ID, &t.Key.ActivityID, &t.Key.SKUID, &t.Key.Version, &t.Donor, &t.Receiver, &t.Amount, &t.State,
		&t.Reason, &t.CreatedBy, &t.CreatedAt, &t.UpdatedAt, &t.Booked, &t.RequestID, &t.RefundOf, &t.Kind)
	t.CreatedAt, t.UpdatedAt = t.CreatedAt.UTC(), t.UpdatedAt.UTC()
	return t, err
}

// CreateTransfers puts transfers into the journal, all or none, each with an
// entry in the audit trail. Once it returns they are durable, and their first
// leg may be run.
func (s *Store) CreateTransfers(ctx context.Context, transfers []transfer.Transfer) error {
	return s.CreateTransfersFor(ctx, transfers, nil)
}

// CreateTransfersFor also records [Store.Recipients], which are keyed by transfer.
func (s *Store) CreateTransfersFor(ctx context.Context, transfers []transfer.Transfer, recipients map[string][]string) error {
	return s.change(ctx, "journal transfers", func(tx pgx.Tx) error {
		for _, t := range transfers {
			_, err := tx.Exec(ctx, `
				INSERT INTO seckill.bucket_transfer (transfer_id, activity_id, sku_id, activity_version, donor_bucket, receiver_bucket,
				                                     amount, state, reason, created_by)
				VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)`,
				t.ID, t.Key.ActivityID, t.Key.SKUID, t.Key.Version, t.Donor, t.Receiver, t.Amount, t.State, t.Reason, t.CreatedBy)
			if err != nil {
				return err
			}

			detail := map[string]any{"receiver": t.ReceiverScope().Tag(), "amount": t.Amount}
			if ids := recipients[t.ID]; len(ids) > 0 {
				detail["recipients"] = ids
			}

			err = addAudit(ctx, tx, AuditEntry{
				Actor: t.CreatedBy, Action: "transfer_planned", Scope: t.DonorScope().Tag(), Subject: t.ID, Reason: t.Reason,
				Detail: detail,
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// Recipients returns the reservations for whose orders a transfer's units were freed. Most transfers have none.
// The query walks the index audit_log_by_action backwards, and only if the entry must exist.
func (s *Store) Recipients(ctx context.Context, transferID string) ([]string, error) {
	return collect(ctx, s, "read the recipients of a transfer", pgx.RowTo[string], `
		SELECT jsonb_array_elements_text(detail -> 'recipients') FROM (
			SELECT detail FROM seckill.audit_log
			WHERE hashtext(action) = hashtext('transfer_planned') AND action = 'transfer_planned' AND subject = $1
			  AND EXISTS (SELECT FROM seckill.bucket_transfer WHERE transfer_id = $1 AND starts_with(reason, $2))
			ORDER BY id + 0 DESC LIMIT 1) AS planned`, transferID, transfer.ReasonDeficit)
}

// NoteTransfers makes the changes, but skips rows that another instance has changed meanwhile.
func (s *Store) NoteTransfers(ctx context.Context, changes []transfer.Change) error {
	var ids, from, to, notes []string
	for _, c := range changes {
		ids, from, to, notes = append(ids, c.ID), append(from, string(c.From)), append(to, string(c.To)), append(notes, storable(c.Note))
	}
	return s.change(ctx, "note the state of transfers", func(tx pgx.Tx) error {
		const change = ` AS t
			SET state = c.next, updated_at = clock_timestamp(),
			    reason = CASE WHEN c.note = '' OR right(t.reason, length(c.note)) = c.note THEN t.reason
			                  WHEN t.reason = '' THEN c.note ELSE t.reason || '; ' || c.note END
			FROM unnest($1::text[], $2::text[], $3::text[], $4::text[]) AS c (id, before, next, note) WHERE t.state = c.before`
		_, err := tx.Exec(ctx, `
			WITH supplies AS (UPDATE seckill.stock_supply`+change+` AND t.supply_id = c.id)
			UPDATE seckill.bucket_transfer`+change+` AND t.transfer_id = c.id`, ids, from, to, notes)
		return err
	})
}

// CancelTransfer cancels a transfer that has not begun. It can be repeated. Errors:
// [transfer.ErrMoved], [ErrNotFound].
func (s *Store) CancelTransfer(ctx context.Context, id, actor, reason string) error {
	return s.write(ctx, "cancel a transfer", func(tx pgx.Tx) error {
		var donor reservation.Scope
		const cancel = ` SET state = 'CANCELLED', updated_at = clock_timestamp() WHERE state = 'PLANNED'`
		err := tx.QueryRow(ctx, `
			WITH transfer AS (UPDATE seckill.bucket_transfer`+cancel+` AND transfer_id = $1 RETURNING activity_id, sku_id, activity_version, donor_bucket),
			     supply AS (UPDATE seckill.stock_supply`+cancel+` AND supply_id = $1 RETURNING activity_id, sku_id, activity_version, bucket_id)
			TABLE transfer UNION ALL TABLE supply`, id).
			Scan(&donor.ActivityID, &donor.SKUID, &donor.Version, &donor.Bucket)
		if errors.Is(err, pgx.ErrNoRows) {
			return whyNotCancelled(ctx, tx, id)
		}
		if err != nil {
			return err
		}
		return addAudit(ctx, tx, AuditEntry{Actor: actor, Action: "transfer_cancelled", Scope: donor.Tag(), Subject: id, Reason: reason})
	})
}

func whyNotCancelled(ctx context.Context, tx pgx.Tx, id string) error {
	var state transfer.State
	err := tx.QueryRow(ctx, `SELECT state FROM `+journal+` WHERE transfer_id = $1`, id).Scan(&state)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return fmt.Errorf("transfer %s: %w", id, ErrNotFound)
	case err != nil:
		return err
	case state == transfer.Cancelled:
		return nil
	default:
		return transfer.ErrMoved
	}
}

// OpenTransfers counts unfinished transfers of live versions, and returns the age of the oldest. The age ignores
// booked withdrawals and begun transfers of closed versions: they may wait indefinitely for a free unit, which no operator
// can bring about. Reconciliations report those that wait for anything else.
func (s *Store) OpenTransfers(ctx context.Context) (pending int, oldest time.Duration, err error) {
	var seconds float64
	err = s.pool.QueryRow(ctx, `
		SELECT count(*), coalesce(extract(epoch FROM clock_timestamp() - min(t.created_at)
		       FILTER (WHERE t.state = 'PLANNED' OR t.donor_bucket = -1 OR (t.receiver_bucket = -1 AND t.booked < t.amount) OR EXISTS (
		           SELECT FROM seckill.scope AS b WHERE b.state <> 'CLOSED'
		           AND (b.activity_id, b.sku_id, b.activity_version) = (t.activity_id, t.sku_id, t.activity_version)))), 0)::float8
		FROM `+journal+` JOIN seckill.scope AS s ON s.bucket_id = greatest(t.donor_bucket, t.receiver_bucket)
		     AND (s.activity_id, s.sku_id, s.activity_version) = (t.activity_id, t.sku_id, t.activity_version)
		WHERE t.state IN ('PLANNED', 'OUT') AND s.retention_until > least(statement_timestamp(), $1)`, time.Now()).Scan(&pending, &seconds)
	return pending, time.Duration(seconds * float64(time.Second)), failed("count open transfers", err)
}
