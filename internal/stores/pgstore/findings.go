package pgstore

import (
	"context"

	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// FindingCounts returns how many findings of each check a finished run left unrepaired.
func (s *Store) FindingCounts(ctx context.Context, runID string) (counts map[string]int, err error) {
	err = s.pool.QueryRow(ctx, `SELECT report -> 'summary' FROM seckill.reconcile_run WHERE run_id = $1`, runID).Scan(&counts)
	return counts, failed("count the findings of run "+runID, err)
}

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
