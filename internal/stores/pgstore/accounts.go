package pgstore

import (
	"context"
	"encoding/json"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
)

// StoredAccount is what was stored of one version's account.
type StoredAccount struct {
	Version  int64
	StoredAt time.Time
	Account  json.RawMessage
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

// StoreAccount replaces a version's account and its released reservations, all or nothing. decided says that no
// reservation was waiting.
func (s *Store) StoreAccount(ctx context.Context, v reservation.VersionID, account any, decided bool, released []ReleasedReservation) error {
	return s.write(ctx, "store the account of "+v.String(), func(tx pgx.Tx) error {
		encoded, err := encodeJSON(account)
		if err != nil {
			return err
		}
		// This row's lock makes a second daemon wait.
		if _, err := tx.Exec(ctx, `
			INSERT INTO seckill.version_account (activity_id, sku_id, activity_version, decided, account) VALUES ($1, $2, $3, $4, $5::jsonb)
			ON CONFLICT (activity_id, sku_id, activity_version) DO UPDATE
			SET decided = excluded.decided, account = excluded.account, stored_at = excluded.stored_at`, versionArgs(v, decided, encoded)...); err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, `DELETE FROM seckill.released_reservation WHERE `+ofVersion, versionArgs(v)...); err != nil {
			return err
		}
		for ; len(released) > 0 && err == nil; released = released[min(len(released), evidencePage):] {
			err = insertReleased(ctx, tx, released[:min(len(released), evidencePage)])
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

// StoredAccounts reads the accounts of some versions of a SKU.
func (s *Store) StoredAccounts(ctx context.Context, activityID, skuID string, versions []int64) ([]StoredAccount, error) {
	return collect(ctx, s, "read the stored accounts", pgx.RowToStructByPos[StoredAccount], `
		SELECT activity_version, stored_at, account FROM seckill.version_account
		WHERE activity_id = $1 AND sku_id = $2 AND activity_version = ANY ($3)`, activityID, skuID, versions)
}

// DueAccount is a version whose account should be stored.
type DueAccount struct {
	reservation.VersionID
	Last   bool // its retention is about to end
	Stored bool // it has an earlier account
}

// versionsWithAccounts is each version v within its retention, with its account a if that is stored. A closed
// version stopped selling at its last change, or before.
const versionsWithAccounts = `
	(SELECT activity_id, sku_id, activity_version, max(ends_at) AS ends_at, min(retention_until) AS retention_until,
	        max(CASE state WHEN 'CLOSED' THEN least(ends_at, updated_at) ELSE ends_at END) AS sells_until
	 FROM seckill.scope WHERE retention_until > statement_timestamp() GROUP BY 1, 2, 3) AS v
	LEFT JOIN LATERAL (SELECT stored_at, decided FROM seckill.version_account
	                   WHERE (activity_id, sku_id, activity_version) = (v.activity_id, v.sku_id, v.activity_version) OFFSET 0) AS a ON true`

// AccountsDue lists the versions that have ended since their account was stored, or whose retention ends within lead,
// the most urgent first. For a short retention, half of the time after the end takes the place of lead.
func (s *Store) AccountsDue(ctx context.Context, lead time.Duration) ([]DueAccount, error) {
	return collect(ctx, s, "look for accounts to store", pgx.RowToStructByPos[DueAccount], `
		SELECT activity_id, sku_id, activity_version, last_from <= statement_timestamp(), stored_at IS NOT NULL
		FROM `+versionsWithAccounts+`
		CROSS JOIN LATERAL (SELECT retention_until - least($1::interval, greatest((retention_until - ends_at) / 2, '1 minute')) AS last_from) AS l
		WHERE last_from <= statement_timestamp() AND coalesce(stored_at < last_from, true)
		   OR sells_until <= statement_timestamp() AND coalesce(stored_at < sells_until, true)
		ORDER BY retention_until, 1, 2, 3`, lead)
}

// DecidedAccounts lists the versions within their retention whose stored account knows how every reservation ended.
func (s *Store) DecidedAccounts(ctx context.Context) ([]reservation.VersionID, error) {
	return collect(ctx, s, "list the stored accounts", pgx.RowToStructByPos[reservation.VersionID], `
		SELECT activity_id, sku_id, activity_version FROM `+versionsWithAccounts+` WHERE decided AND stored_at >= sells_until`)
}

const releasedSQL = `SELECT activity_id, sku_id, activity_version, bucket_id, reservation_id, coalesce(user_id, ''), outcome, reason,
	reserved_at, decided_at, has_order FROM seckill.released_reservation WHERE `

// ReleasedOfVersion reads the released reservations that were stored with a version's account.
func (s *Store) ReleasedOfVersion(ctx context.Context, v reservation.VersionID) ([]ReleasedReservation, error) {
	return collect(ctx, s, "read the released reservations", pgx.RowToStructByPos[ReleasedReservation], releasedSQL+ofVersion, versionArgs(v)...)
}

// ReleasedOfUser reads those of one user, in all stored accounts.
func (s *Store) ReleasedOfUser(ctx context.Context, userID string) ([]ReleasedReservation, error) {
	return collect(ctx, s, "read a user's released reservations", pgx.RowToStructByPos[ReleasedReservation], releasedSQL+`user_id = $1`, storable(userID))
}

// IsOperator reports whether the login has the role seckill_operator.
func (s *Store) IsOperator(ctx context.Context) (is bool, err error) {
	err = s.pool.QueryRow(ctx, `SELECT pg_has_role('seckill_operator', 'USAGE')`).Scan(&is)
	return is, failed("read the roles of the login", err)
}
