package pgstore

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
)

// HaltsByLimit reports whether the task is a halt of the release limit. An activity's are approved together.
func (t Task) HaltsByLimit() bool {
	return t.Kind == reservation.TaskReleaseStorm && t.Cause == CauseMaxRelease
}

// Recovered reports whether the task was resolved automatically, because its consumer works again.
func (t Task) Recovered() bool { return t.DecidedBy == limitActor }

// RaiseCounts updates the unresolved tasks of the reports. It opens none, since an operator may just have decided one.
func (s Tasks) RaiseCounts(ctx context.Context, reports []reservation.TaskReport) error {
	if len(reports) == 0 {
		return nil
	}
	rows, err := encodeJSON(mergeReports(reports, nil))
	if err != nil {
		return err
	}
	return s.write(ctx, "update task counts", func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `
			UPDATE seckill.manual_task AS t SET count = r.count, sample = r.sample, occurrences = t.occurrences + 1, last_seen_at = clock_timestamp()
			FROM jsonb_to_recordset($1::jsonb) AS r (kind text, scope text, cause text, count bigint, sample text[])
			WHERE (t.kind, t.scope, t.cause) = (r.kind, r.scope, r.cause) AND t.state IN ('open', 'approved') AND t.count < r.count`, rows)
		return err
	})
}

// Approvals holds the cut-off times of approved releases by reservation id, on the clock of the bucket's Redis node.
type Approvals map[string]int64

// CoversNoSend is the cut-off time that withdraws an approval.
const CoversNoSend = -1

// standingApprovals are the approved releases that have not been withdrawn.
const standingApprovals = `(SELECT reservation_id, task_id FROM seckill.approved_release WHERE cutoff_ms >= 0)`

// Cover reports whether the release of a reservation that was last sent at that time is approved.
func (a Approvals) Cover(id string, sentAtMS int64) bool {
	cutoffMS, approved := a[id]
	return approved && sentAtMS <= cutoffMS
}

// ApproveReleases exempts the reservations from the release limit. The records are purged with their task.
func (s Tasks) ApproveReleases(ctx context.Context, task int64, approvals Approvals) error {
	if len(approvals) == 0 {
		return nil
	}
	cutoffs, err := encodeJSON(approvals)
	if err != nil {
		return err
	}
	return s.write(ctx, "record approved releases", func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `
			INSERT INTO seckill.approved_release (reservation_id, task_id, cutoff_ms)
			SELECT key, $1, value::bigint FROM jsonb_each_text($2::jsonb) ORDER BY key
			ON CONFLICT (reservation_id) DO UPDATE SET task_id = excluded.task_id, cutoff_ms = excluded.cutoff_ms`, task, cutoffs)
		return err
	})
}

// ApprovedReleases reads the approvals of the reservations.
func (s Tasks) ApprovedReleases(ctx context.Context, ids []string) (Approvals, error) {
	approvals := Approvals{}
	if len(ids) == 0 {
		return approvals, nil
	}
	rows, err := s.pool.Query(ctx, `SELECT reservation_id, cutoff_ms FROM seckill.approved_release WHERE reservation_id = ANY ($1)`, ids)
	if err == nil {
		var id string
		var cutoffMS int64
		_, err = pgx.ForEachRow(rows, []any{&id, &cutoffMS}, func() error {
			approvals[id] = cutoffMS
			return nil
		})
	}
	return approvals, failed("read approved releases", err)
}
