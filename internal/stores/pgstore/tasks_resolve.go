package pgstore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/authority"
	"github.com/seckill/reconciler/reservation"
)

// TaskDecidedError means that somebody else has decided the task already.
type TaskDecidedError struct {
	ID    int64
	State TaskState
	By    string
}

func (e *TaskDecidedError) Error() string {
	return fmt.Sprintf("task %d was %s by %s already", e.ID, e.State, e.By)
}

// LiftChanged resolves postgres_changed tasks after all releases were fenced again. tasks holds
// each one's last report from before the first new fence. A task reported since then stays open,
// because the new fences may be lost too. Only [Store.Designate] ends cause other_server.
func (s *Store) LiftChanged(ctx context.Context, tasks map[int64]time.Time, refenced int) error {
	const actor = "reconciler"
	return s.write(ctx, "lift the halt of the changed PostgreSQL", func(tx pgx.Tx) error {
		decision := fmt.Sprintf("every released reservation was fenced again; %d fences had been lost", refenced)
		ids := slices.Sorted(maps.Keys(tasks))
		reported := make([]time.Time, len(ids))
		for i, id := range ids {
			reported[i] = tasks[id]
		}
		lifted, err := query(ctx, tx, pgx.RowTo[int64], `
			UPDATE seckill.manual_task AS t SET state = 'resolved', decided_at = clock_timestamp(), decided_by = $3, decision = $4
			FROM unnest($1::bigint[], $2::timestamptz[]) AS done (id, last_seen_at)
			WHERE (t.id, t.last_seen_at) = (done.id, done.last_seen_at) AND t.kind = $5 AND t.cause <> $6 AND t.state IN ('open', 'approved')
			RETURNING t.id`, ids, reported, actor, decision, reservation.TaskPostgresChanged, authority.CauseOtherServer)
		if err != nil || len(lifted) == 0 {
			return err
		}
		return addAudit(ctx, tx, AuditEntry{
			Actor: actor, Action: "postgres_changed_lifted", Reason: decision, Detail: map[string]any{"tasks": lifted, "refenced": refenced},
		})
	})
}

// ErrNotLiftedByHand refuses to resolve postgres_changed: released units could still get an order
// until they are fenced again.
var ErrNotLiftedByHand = errors.New("a changed PostgreSQL is not lifted by hand: the daemon lifts it once every RELEASED reservation of the live versions is fenced again; see the errors of its job refence. " +
	"With cause other_server, see `reconciler postgres show` first")

// ErrHaltNotRejected refuses to reject a halt: ending the task in any way would lift it.
var ErrHaltNotRejected = errors.New("rejecting the task would lift the halt: resolve it to let the work go on, or leave it open")

// ResolveTask ends a task, which lifts its halt. Errors: [ErrNotFound], [*TaskDecidedError],
// [ErrNotLiftedByHand].
func (s *Store) ResolveTask(ctx context.Context, id int64, actor, reason string) error {
	return s.decideTask(ctx, id, TaskResolved, actor, reason)
}

// RejectTask ends a task without doing what it proposes, with actor and reason
// in it and in the audit trail. A cause that stays is reported as another task.
// Errors are those of ResolveTask, and [ErrHaltNotRejected].
func (s *Store) RejectTask(ctx context.Context, id int64, actor, reason string) error {
	return s.decideTask(ctx, id, TaskRejected, actor, reason)
}

func (s *Store) decideTask(ctx context.Context, id int64, as TaskState, actor, reason string) error {
	return s.write(ctx, "end a task", func(tx pgx.Tx) error {
		var t Task
		err := tx.QueryRow(ctx, `
			UPDATE seckill.manual_task SET state = $4, decided_at = clock_timestamp(), decided_by = $2, decision = $3
			WHERE id = $1 AND state IN ('open', 'approved') RETURNING kind, scope, cause`,
			id, actor, reason, as).Scan(&t.Kind, &t.Scope, &t.Cause)
		switch {
		case errors.Is(err, pgx.ErrNoRows):
			return whyNotDecided(ctx, tx, id)
		case err != nil:
			return err
		case t.Kind == reservation.TaskPostgresChanged:
			return ErrNotLiftedByHand // and the transaction takes the change back
		case t.Cause == reservation.CauseOrdersUnclaimed:
			return ErrNotOverruled
		case t.LiftedByHand() && as == TaskRejected:
			return ErrHaltNotRejected
		}
		return addAudit(ctx, tx, AuditEntry{
			Actor: actor, Action: "task_" + string(as), Scope: t.Scope, Subject: strconv.FormatInt(id, 10), Reason: reason,
			Detail: map[string]any{"kind": t.Kind, "cause": t.Cause},
		})
	})
}

func whyNotDecided(ctx context.Context, tx pgx.Tx, id int64) error {
	decided := TaskDecidedError{ID: id}
	err := tx.QueryRow(ctx, `SELECT state, coalesce(decided_by, '') FROM seckill.manual_task WHERE id = $1`, id).
		Scan(&decided.State, &decided.By)
	if errors.Is(err, pgx.ErrNoRows) {
		return fmt.Errorf("task %d: %w", id, ErrNotFound)
	}
	if err != nil {
		return err
	}
	return &decided
}

// ResolveOver resolves those of the open tasks that were last seen before notSince, by the
// server's clock. It returns how many.
func (s *Store) ResolveOver(ctx context.Context, ids []int64, notSince time.Time, actor, reason string) (resolved int, err error) {
	if len(ids) == 0 {
		return 0, nil
	}
	err = s.write(ctx, "resolve tasks that are over", func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, `
			WITH over AS (
				UPDATE seckill.manual_task SET state = 'resolved', decided_at = clock_timestamp(), decided_by = $3, decision = $4
				WHERE id = ANY ($1) AND state = 'open' AND last_seen_at < $2 RETURNING id, kind, scope, cause),
			noted AS (
				INSERT INTO seckill.audit_log (actor, action, scope, subject, reason, detail)
				SELECT $3, 'task_resolved', scope, id::text, $4, jsonb_build_object('kind', kind, 'cause', cause) FROM over RETURNING id)
			SELECT count(*) FROM noted`, ids, notSince, actor, reason).Scan(&resolved)
	})
	return resolved, err
}
