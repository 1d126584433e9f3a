package pgstore

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// RegisteredScope is a row of the registry.
type RegisteredScope struct {
	Scope          reservation.Scope
	Initial        int64
	Added          int64 // by supplies
	Withdrawn      int64
	State          string
	StartsAt       time.Time
	EndsAt         time.Time
	RetentionUntil time.Time
	ConfirmedAt    time.Time // zero: never seen in Redis
	Hold           *Hold     // nil: workers may change it
	Total          int64     // of the whole version, before any supply
	Buckets        int64     // of the whole version
	Successor      int64     // the version that a roll has begun after it; 0: none
	Moved          bool      // the successor has the units that were left
	CurrentSince   time.Time // of the whole version; zero: it was never the activity's current one
	CreatedAt      time.Time
	UpdatedAt      time.Time
}

// Version returns the version that the scope is a bucket of.
func (r RegisteredScope) Version() reservation.Version {
	return reservation.Version{
		VersionID: r.Scope.VersionID(), Total: r.Total, Buckets: r.Buckets, StartsAt: r.StartsAt, EndsAt: r.EndsAt, RetentionUntil: r.RetentionUntil,
	}
}

// Hold keeps every worker from changing a scope.
type Hold struct {
	By     string
	Reason string
	At     time.Time
}

// VersionDiffersError means that a version is registered with other values: a
// version is never changed in place.
type VersionDiffersError struct {
	Version reservation.Version
	Bucket  int64 // −1: the version as a whole
}

func (e *VersionDiffersError) Error() string {
	if e.Bucket < 0 {
		return fmt.Sprintf("version %s is registered with another total or number of buckets: use a new version", e.Version)
	}
	return fmt.Sprintf("scope %s is registered with another initial stock or other times: use a new version", e.Version.Scope(e.Bucket))
}

// RegisterVersion registers a version and its buckets, all or nothing. It can be repeated, and
// never changes a bucket's state. Other values than before are a [*VersionDiffersError].
func (s *Store) RegisterVersion(ctx context.Context, v reservation.Version, buckets []reservation.Bucket, actor string) error {
	return s.write(ctx, "register the version", func(tx pgx.Tx) error {
		return registerVersion(ctx, tx, v, buckets, actor)
	})
}

func registerVersion(ctx context.Context, tx pgx.Tx, v reservation.Version, buckets []reservation.Bucket, actor string) error {
	tag, err := tx.Exec(ctx, `
			INSERT INTO seckill.scope_allocation (activity_id, sku_id, activity_version, total, buckets, created_by)
			VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT DO NOTHING`,
		v.ActivityID, v.SKUID, v.Version, v.Total, v.Buckets, actor)
	if err != nil {
		return err
	}
	created := tag.RowsAffected() == 1
	var same bool
	err = tx.QueryRow(ctx, `
			SELECT coalesce(allocated, total) = $4 AND buckets = $5 FROM seckill.scope_allocation
			WHERE activity_id = $1 AND sku_id = $2 AND activity_version = $3`,
		v.ActivityID, v.SKUID, v.Version, v.Total, v.Buckets).Scan(&same)
	if err != nil {
		return err
	}
	if !same {
		return &VersionDiffersError{v, -1}
	}
	for _, b := range buckets {
		if err := registerBucket(ctx, tx, v, b); err != nil {
			return err
		}
	}
	if !created {
		return nil
	}
	return addAudit(ctx, tx, AuditEntry{
		Actor: actor, Action: "version_registered", Subject: v.String(),
		Detail: map[string]any{"total": v.Total, "buckets": v.Buckets},
	})
}

func registerBucket(ctx context.Context, tx pgx.Tx, v reservation.Version, b reservation.Bucket) error {
	if b.State == "" {
		b.State = reservation.ScopePrepared
	}
	_, err := tx.Exec(ctx, `
		INSERT INTO seckill.scope AS s (activity_id, sku_id, activity_version, bucket_id, initial, state,
		                                starts_at, ends_at, retention_until, confirmed_at)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, CASE WHEN $10 THEN clock_timestamp() END)
		ON CONFLICT (activity_id, sku_id, activity_version, bucket_id) DO UPDATE
		SET confirmed_at = excluded.confirmed_at, updated_at = clock_timestamp()
		WHERE s.confirmed_at IS NULL AND excluded.confirmed_at IS NOT NULL`,
		v.ActivityID, v.SKUID, v.Version, b.ID, b.Initial, b.State, v.StartsAt, v.EndsAt, v.RetentionUntil, b.Confirmed)
	if err != nil {
		return err
	}
	var same bool
	err = tx.QueryRow(ctx, `
		SELECT initial = $5 AND starts_at = $6 AND ends_at = $7 AND retention_until = $8 FROM seckill.scope
		WHERE activity_id = $1 AND sku_id = $2 AND activity_version = $3 AND bucket_id = $4`,
		v.ActivityID, v.SKUID, v.Version, b.ID, b.Initial, v.StartsAt, v.EndsAt, v.RetentionUntil).Scan(&same)
	if err != nil {
		return err
	}
	if !same {
		return &VersionDiffersError{v, b.ID}
	}
	return nil
}

// ScopeFilter selects scopes. An unset field matches all.
type ScopeFilter struct {
	reservation.Selection
	States []string
	Live   bool // not past the retention, by the server's clock or by this process's
	// RetainedAfter: only scopes whose retention ends later than that.
	RetainedAfter time.Time
}

const scopeColumns = `s.activity_id, s.sku_id, s.activity_version, s.bucket_id, s.initial, s.state,
	s.starts_at, s.ends_at, s.retention_until, s.confirmed_at, s.held_by, s.held_reason, s.held_at,
	coalesce(a.allocated, a.total), a.buckets, coalesce(a.successor, 0), a.moved_at IS NOT NULL, a.current_since, s.created_at, s.updated_at,
	s.added, s.withdrawn`

// Scopes lists the registered scopes in the order of their names.
func (s *Store) Scopes(ctx context.Context, f ScopeFilter) ([]RegisteredScope, error) {
	return collect(ctx, s, "list the registered scopes", scanScope, `
		SELECT `+scopeColumns+`
		FROM seckill.scope AS s JOIN seckill.scope_allocation AS a USING (activity_id, sku_id, activity_version)
		WHERE ($1 = '' OR s.activity_id = $1) AND ($2 = '' OR s.sku_id = $2)
		  AND ($3::bigint IS NULL OR s.activity_version = $3) AND ($4::bigint IS NULL OR s.bucket_id = $4)
		  AND (cardinality($5::text[]) = 0 OR s.state = ANY ($5))
		  AND (NOT $6 OR s.retention_until > least(clock_timestamp(), $8)) AND s.retention_until > $7
		ORDER BY s.activity_id, s.sku_id, s.activity_version, s.bucket_id`,
		f.ActivityID, f.SKUID, f.Version, f.Bucket, append([]string{}, f.States...), f.Live, f.RetainedAfter, time.Now())
}

// ScopesOf are the names of registered scopes, in their order.
func ScopesOf(registered []RegisteredScope) []reservation.Scope {
	scopes := make([]reservation.Scope, len(registered))
	for i, r := range registered {
		scopes[i] = r.Scope
	}
	return scopes
}

// HeldScopes lists the scopes that a person holds.
func (s *Store) HeldScopes(ctx context.Context) ([]reservation.Scope, error) {
	return collect(ctx, s, "list the held scopes", pgx.RowToStructByPos[reservation.Scope],
		`SELECT activity_id, sku_id, activity_version, bucket_id FROM seckill.scope WHERE held_at IS NOT NULL`)
}

// Scope is one registered scope, or [ErrNotFound].
func (s *Store) Scope(ctx context.Context, scope reservation.Scope) (RegisteredScope, error) {
	found, err := s.Scopes(ctx, ScopeFilter{Selection: scope.Selection()})
	return first(found, err, "scope "+scope.Tag())
}

func scanScope(row pgx.CollectableRow) (RegisteredScope, error) {
	var r RegisteredScope
	var confirmedAt, heldAt, currentSince *time.Time
	var heldBy, heldReason *string
	err := row.Scan(&r.Scope.ActivityID, &r.Scope.SKUID, &r.Scope.Version, &r.Scope.Bucket, &r.Initial, &r.State,
		&r.StartsAt, &r.EndsAt, &r.RetentionUntil, &confirmedAt, &heldBy, &heldReason, &heldAt,
		&r.Total, &r.Buckets, &r.Successor, &r.Moved, &currentSince, &r.CreatedAt, &r.UpdatedAt, &r.Added, &r.Withdrawn)
	r.StartsAt, r.EndsAt, r.RetentionUntil = r.StartsAt.UTC(), r.EndsAt.UTC(), r.RetentionUntil.UTC()
	r.CreatedAt, r.UpdatedAt, r.ConfirmedAt, r.CurrentSince = r.CreatedAt.UTC(), r.UpdatedAt.UTC(), moment(confirmedAt), moment(currentSince)
	if heldAt != nil {
		r.Hold = &Hold{By: text(heldBy), Reason: text(heldReason), At: moment(heldAt)}
	}
	return r, err
}

// NoteCurrent notes that a version is the activity's current one in Redis now.
func (s *Store) NoteCurrent(ctx context.Context, activityID string, version int64) error {
	return s.write(ctx, "note the current version", func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `UPDATE seckill.scope_allocation SET current_since = clock_timestamp()
			WHERE activity_id = $1 AND activity_version = $2 AND current_since IS NULL`, activityID, version)
		return err
	})
}

// CurrentVersions returns each activity's newest version that was noted as current, while its key
// current_version should exist: until kept after the activity's end.
func (s *Store) CurrentVersions(ctx context.Context, kept time.Duration) ([]reservation.Version, error) {
	return collect(ctx, s, "list the current versions", func(row pgx.CollectableRow) (reservation.Version, error) {
		var v reservation.Version
		err := row.Scan(&v.ActivityID, &v.Version, &v.EndsAt)
		return v, err
	}, `SELECT activity_id, max(activity_version), max(ends_at)
		FROM seckill.scope_allocation JOIN seckill.scope USING (activity_id, sku_id, activity_version)
		WHERE current_since IS NOT NULL GROUP BY activity_id
		HAVING max(retention_until) > clock_timestamp() AND max(ends_at) + $1 > clock_timestamp()
		ORDER BY activity_id`, kept)
}

// scopeParts are scopes as arrays, for unnest.
type scopeParts struct {
	activities, skus, tags []string
	versions, buckets      []int64
}

func splitScopes(scopes []reservation.Scope) scopeParts {
	p := scopeParts{activities: []string{}, skus: []string{}, tags: []string{}, versions: []int64{}, buckets: []int64{}}
	for _, s := range scopes {
		p.activities, p.skus, p.tags = append(p.activities, s.ActivityID), append(p.skus, s.SKUID), append(p.tags, s.Tag())
		p.versions, p.buckets = append(p.versions, s.Version), append(p.buckets, s.Bucket)
	}
	return p
}

// LiveScopes are the names of the scopes that are not past their retention.
func (s *Store) LiveScopes(ctx context.Context) ([]reservation.Scope, error) {
	registered, err := s.Scopes(ctx, ScopeFilter{Live: true})
	return ScopesOf(registered), err
}

// bucketColumns are the fields of a [reservation.Bucket]. $3 is [reconcile.RetentionMargin].
const bucketColumns = `s.bucket_id, s.initial, s.confirmed_at IS NOT NULL, s.retention_until <= clock_timestamp() + $3,
	(extract(epoch FROM s.retention_until) * 1000)::bigint, s.state, s.held_at IS NOT NULL, s.added - s.withdrawn`

// SKUs lists the registered SKUs for reconciliation, with all their versions and buckets. An empty id matches all.
func (s *Store) SKUs(ctx context.Context, activityID, skuID string) ([]reconcile.SKU, error) {
	const action = "read the scope registry"
	rows, err := s.pool.Query(ctx, `
		SELECT a.activity_id, a.sku_id, a.activity_version, coalesce(a.allocated, a.total), a.buckets, s.starts_at, `+bucketColumns+`,
		       (SELECT max(activity_version) FROM seckill.scope_allocation WHERE activity_id = a.activity_id)
		FROM seckill.scope_allocation AS a JOIN seckill.scope AS s USING (activity_id, sku_id, activity_version)
		WHERE ($1 = '' OR a.activity_id = $1) AND ($2 = '' OR a.sku_id = $2)
		ORDER BY a.activity_id, a.sku_id, a.activity_version, s.bucket_id`,
		activityID, skuID, reconcile.RetentionMargin)
	if err != nil {
		return nil, failed(action, err)
	}
	var skus []reconcile.SKU
	var activity, sku string
	var newest int64
	var v reconcile.Version
	var b reconcile.Bucket
	_, err = pgx.ForEachRow(rows, []any{
		&activity, &sku, &v.Number, &v.Allocated, &v.Count, &v.StartsAt, &b.ID, &b.Initial, &b.Confirmed, &b.Expired, &b.RetentionMS, &b.State, &b.Held, &b.Supplied, &newest,
	}, func() error {
		if n := len(skus); n == 0 || skus[n-1].ActivityID != activity || skus[n-1].SKUID != sku {
			skus = append(skus, reconcile.SKU{ActivityID: activity, SKUID: sku, Newest: newest})
		}
		k := &skus[len(skus)-1]
		if n := len(k.Versions); n == 0 || k.Versions[n-1].Number != v.Number {
			k.Versions = append(k.Versions, v)
		}
		last := &k.Versions[len(k.Versions)-1]
		last.Buckets = append(last.Buckets, b)
		return nil
	})
	return skus, failed(action, err)
}
