package pgstore

import (
	"context"

	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// FindingCounts returns how many findings of each check a finished run left unrepaired, without those that need nobody.
func (s *Store) FindingCounts(ctx context.Context, runID string) (counts map[string]int, err error) {
	err = s.pool.QueryRow(ctx, `SELECT report -> 'summary' FROM seckill.reconcile_run WHERE run_id = $1`, runID).Scan(&counts)
	if err == nil && counts[reconcile.CheckDeficit] > 0 {
		var deficits, drifts int
		err = s.pool.QueryRow(ctx, passingDeficits, runID, unitPatience.Seconds()).Scan(&deficits, &drifts)
		counts[reconcile.CheckDeficit] -= deficits
		counts[reconcile.CheckCountDrift] -= drifts
	}
	return counts, failed("count the findings of run "+runID, err)
}

// passingDeficits counts a run's deficits whose order has only just begun to wait for a unit or has got one since, and
// the count drifts of their scopes. A drift that the deficits do not explain has a task or another finding beside it.
//
//nolint:gosec // a query, not a password
const passingDeficits = `
	WITH found AS (
		SELECT f.check_id, f.activity_id, f.sku_id, f.activity_version, f.bucket_id, f.subject, r.started_at
		FROM seckill.reconcile_run AS r JOIN seckill.finding AS f ON f.run_id = coalesce(r.findings_of, r.run_id)
		WHERE r.run_id = $1 AND f.check_id IN ('deficit', 'count_drift') AND f.repair_state <> 'done'
	), served AS MATERIALIZED (
		SELECT jsonb_array_elements_text(detail -> 'reservations') AS reservation_id FROM seckill.audit_log
		WHERE action = 'order_got_unit' AND at >= (SELECT min(started_at) FROM found)
		  AND id > (SELECT max(id) - 10000 FROM seckill.audit_log) -- so that an old shop's whole trail is not read
	), passing AS (
		SELECT activity_id, sku_id, activity_version, bucket_id
		FROM found LEFT JOIN (
			SELECT activity_id, sku_id, activity_version, bucket_id, reservation_id AS subject, noted_at FROM seckill.order_without_unit
		) AS waiting USING (activity_id, sku_id, activity_version, bucket_id, subject)
		WHERE check_id = 'deficit'
		  AND coalesce(noted_at > statement_timestamp() - make_interval(secs => $2), subject IN (SELECT reservation_id FROM served))
	)
	SELECT (SELECT count(*) FROM passing), count(*) FROM found
	WHERE check_id = 'count_drift' AND (activity_id, sku_id, activity_version, bucket_id) IN (TABLE passing)`

// TaskFindings returns a few findings behind a task, from the newest stored run that has any.
// They hold the values of both sides, which the task lacks.
func (s *Store) TaskFindings(ctx context.Context, t Task) ([]reconcile.Finding, error) {
	scope, err := reservation.ParseTag(t.Scope)
	if err != nil {
		return nil, nil //nolint:nilerr // a task about the whole installation has no findings
	}
	// A run is stored shortly before or after it reports its tasks.
	//nolint:unqueryvet // the outer query names the columns
	return collect(ctx, s, "read the findings of a task", scanFinding, `
		WITH matching AS NOT MATERIALIZED (
			SELECT * FROM seckill.finding
			WHERE check_id = $1 AND (activity_id, sku_id, activity_version, bucket_id) = ($2, $3, $4, $5) AND repair_state <> 'done')
		SELECT check_id, severity, activity_id, sku_id, activity_version, bucket_id,
		       subject, message, evidence, rounds, repair_kind, repair_state, repair_detail, repair_before, repair_after
		FROM matching WHERE run_id = (
			SELECT coalesce(r.findings_of, r.run_id) FROM seckill.reconcile_run AS r
			WHERE r.finished_at > $6::timestamptz - interval '5 minutes'
			  AND EXISTS (SELECT FROM matching WHERE run_id = coalesce(r.findings_of, r.run_id))
			ORDER BY r.started_at DESC LIMIT 1)
		ORDER BY number LIMIT 5`,
		t.Kind, scope.ActivityID, scope.SKUID, scope.Version, scope.Bucket, t.LastSeenAt)
}
