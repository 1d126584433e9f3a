package pgstore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/mode"
	"github.com/seckill/reconciler/reservation"
)

// Jobs is what is recorded of the daemon's jobs, and what operators ask of them.
type Jobs struct{ database }

// Job is the stored state of one of the daemon's jobs. Times that never happened are zero.
type Job struct {
	Name           string
	Paused         bool
	PausedBy       string
	PausedReason   string
	PausedAt       time.Time // zero: not paused, or by a release that did not note it
	RunRequestedAt time.Time // asked for by hand and not yet taken
	RunRequestedBy string
	LastStartedAt  time.Time
	LastFinishedAt time.Time
	LastSuccessAt  time.Time
	LastResult     json.RawMessage // of the last run that finished, success or not
	LastError      string          // of the last run, or of its detectors
}

// DetectorFailed reports whether the last run did the job's own work, but one of its detectors failed.
func (j Job) DetectorFailed() bool {
	return j.LastError != "" && !j.LastSuccessAt.IsZero() && j.LastSuccessAt.Equal(j.LastFinishedAt)
}

// JobRun is one run that has ended.
type JobRun struct {
	Name       string
	StartedAt  time.Time
	FinishedAt time.Time
	Result     any    // encoded as JSON
	Error      string // empty: success
	Partial    bool   // the job has done its own work, so the run is a success even with an Error
}

// Record notes the end of a run.
func (s Jobs) Record(ctx context.Context, run JobRun) error {
	result, err := encodeJSON(run.Result)
	if err != nil {
		return fmt.Errorf("encode the result of job %s: %w", run.Name, err)
	}
	_, err = s.pool.Exec(ctx, `
		INSERT INTO seckill.job AS j (name, last_started_at, last_finished_at, last_success_at, last_result, last_error)
		VALUES ($1, $2, $3, CASE WHEN $5 = '' OR $6 THEN $3::timestamptz END, $4, nullif($5, ''))
		ON CONFLICT (name) DO UPDATE SET
			last_started_at = excluded.last_started_at, last_finished_at = excluded.last_finished_at,
			last_success_at = coalesce(excluded.last_success_at, j.last_success_at),
			last_result = excluded.last_result, last_error = excluded.last_error`,
		run.Name, run.StartedAt, run.FinishedAt, result, storable(run.Error), run.Partial)
	return failed("record job "+run.Name, err)
}

// List lists the jobs that ran, were paused or were asked for.
func (s Jobs) List(ctx context.Context) ([]Job, error) {
	return collect(ctx, s, "list jobs", func(row pgx.CollectableRow) (Job, error) {
		var j Job
		var pausedBy, reason, requestedBy, lastError *string
		var paused, requested, started, finished, success *time.Time
		err := row.Scan(&j.Name, &j.Paused, &pausedBy, &reason, &paused, &requested, &requestedBy, &started, &finished, &success,
			&j.LastResult, &lastError)
		j.PausedBy, j.PausedReason, j.PausedAt = text(pausedBy), text(reason), moment(paused)
		j.RunRequestedBy, j.LastError = text(requestedBy), text(lastError)
		j.RunRequestedAt, j.LastStartedAt = moment(requested), moment(started)
		j.LastFinishedAt, j.LastSuccessAt = moment(finished), moment(success)
		return j, err
	}, `SELECT name, paused, paused_by, paused_reason, paused_at, run_requested_at, run_requested_by, last_started_at, last_finished_at,
	           last_success_at, last_result, last_error
	    FROM seckill.job ORDER BY name`)
}

// Pause keeps a job from running, also after a restart, with actor and
// reason in the audit trail. The caller knows which names are jobs. A paused job keeps its first pause.
func (s Jobs) Pause(ctx context.Context, name, actor, reason string) error {
	return s.setPaused(ctx, name, true, actor, reason)
}

// Resume undoes [Jobs.Pause].
func (s Jobs) Resume(ctx context.Context, name, actor, reason string) error {
	return s.setPaused(ctx, name, false, actor, reason)
}

func (s Jobs) setPaused(ctx context.Context, name string, paused bool, actor, reason string) error {
	action := map[bool]string{true: "job_paused", false: "job_resumed"}[paused]
	return s.write(ctx, action+" "+name, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `INSERT INTO seckill.job (name) VALUES ($1) ON CONFLICT DO NOTHING`, name); err != nil {
			return err
		}

		changed, err := tx.Exec(ctx, `
			UPDATE seckill.job SET paused = $2, paused_by = CASE WHEN $2 THEN $3 END,
				paused_reason = CASE WHEN $2 THEN nullif($4, '') END, paused_at = CASE WHEN $2 THEN clock_timestamp() END
			WHERE name = $1 AND paused <> $2`, name, paused, actor, reason)
		if err != nil || changed.RowsAffected() == 0 {
			return err
		}

		return addAudit(ctx, tx, AuditEntry{Actor: actor, Action: action, Subject: name, Reason: reason})
	})
}

// RequestRun asks the lease holder to run a job now. Requests that wait together count as one.
func (s Jobs) RequestRun(ctx context.Context, name, actor string) error {
	return s.write(ctx, "request a run of "+name, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `
			INSERT INTO seckill.job (name, run_requested_at, run_requested_by) VALUES ($1, clock_timestamp(), $2)
			ON CONFLICT (name) DO UPDATE SET run_requested_at = excluded.run_requested_at, run_requested_by = excluded.run_requested_by`,
			name, actor)
		if err != nil {
			return err
		}
		return addAudit(ctx, tx, AuditEntry{Actor: actor, Action: "job_run_requested", Subject: name})
	})
}

// TakeRunRequests returns the jobs that were asked for, each to one taker only.
func (s Jobs) TakeRunRequests(ctx context.Context) ([]string, error) {
	return collect(ctx, s, "take run requests", pgx.RowTo[string], `
		UPDATE seckill.job SET run_requested_at = NULL, run_requested_by = NULL WHERE run_requested_at IS NOT NULL RETURNING name`)
}

// ModeSwitch reads the switch.
func (s *Store) ModeSwitch(ctx context.Context) (mode.Turn, error) {
	return readModeSwitch(ctx, s.pool)
}

func readModeSwitch(ctx context.Context, db querier) (mode.Turn, error) {
	var m mode.Turn
	err := db.QueryRow(ctx, `SELECT mode, switched_by, reason, switched_at FROM seckill.mode_switch`).Scan(&m.Mode, &m.By, &m.Reason, &m.At)
	if errors.Is(err, pgx.ErrNoRows) {
		return mode.Turn{}, nil
	}
	m.At = m.At.UTC()
	return m, failed("read the mode's switch", err)
}

// SwitchMode sets the switch and returns it. Every instance sees it before its next batch.
// A switch that is set to that mode already stays as it is.
func (s *Store) SwitchMode(ctx context.Context, to, actor, reason string) (mode.Turn, error) {
	turned := mode.Turn{Mode: to, By: actor, Reason: reason}
	err := s.write(ctx, "switch the mode to "+to, func(tx pgx.Tx) error {
		err := tx.QueryRow(ctx, `
			INSERT INTO seckill.mode_switch AS m (mode, switched_by, reason) VALUES ($1, $2, $3)
			ON CONFLICT (only_row) DO UPDATE SET mode = excluded.mode, switched_by = excluded.switched_by, reason = excluded.reason,
				switched_at = excluded.switched_at
			WHERE m.mode <> excluded.mode
			RETURNING switched_at`, to, actor, reason).Scan(&turned.At)
		if errors.Is(err, pgx.ErrNoRows) {
			turned, err = readModeSwitch(ctx, tx)
			return err
		}
		if err != nil {
			return err
		}
		return addAudit(ctx, tx, AuditEntry{Actor: actor, Action: "mode_switched", Subject: to, Reason: reason})
	})
	if err != nil {
		return mode.Turn{}, err
	}
	turned.At = turned.At.UTC()
	return turned, nil
}

// RequestFollowUp asks the leader for a quick reconciliation after an operator's decision, if the status still rests on
// findings from before it. A failure is ignored: the next scheduled run does the same.
func (s Jobs) RequestFollowUp(ctx context.Context, actor string) {
	_, _ = s.pool.Exec(ctx, `
		UPDATE seckill.job SET run_requested_at = clock_timestamp(), run_requested_by = $1
		WHERE name = 'reconcile-quick' AND NOT paused AND run_requested_at IS NULL AND (
			EXISTS (SELECT FROM seckill.manual_task WHERE kind = $2 AND state = 'open')
			OR (SELECT verdict <> 'consistent' FROM seckill.reconcile_run
			    WHERE verdict IS NOT NULL AND selection = '{}' ORDER BY started_at DESC LIMIT 1))`, actor, reservation.TaskConfigMissing)
}
