package pgstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/pgauthority"
	"github.com/seckill/reconciler/internal/taskkind"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// Tasks holds the tasks for operators, and the proposals that they were shown.
type Tasks struct{ database }

// CauseMaxRelease is the only cause of a release_storm whose end gives the scope a new budget.
const CauseMaxRelease = "max_release"

// TaskState is how far an operator has got with a task.
type TaskState string

// The states of a task.
const (
	TaskOpen     TaskState = "open"
	TaskApproved TaskState = "approved" // decided, still to be carried out
	TaskRejected TaskState = "rejected"
	TaskResolved TaskState = "resolved"
)

// Unresolved are the states of a task that is not over.
var Unresolved = []TaskState{TaskOpen, TaskApproved}

// Task asks for an operator: one per (kind, scope, cause) while it is unresolved.
type Task struct {
	ID          int64
	Kind        string
	Scope       string   // a tag, or empty for the whole installation
	Scopes      []string // those that a gathered task has concerned, up to [maxScopes]
	Cause       string
	Count       int64 // the most subjects that one report named, or that the sample holds
	Occurrences int64 // reports since it was opened
	Sample      []string
	State       TaskState
	FirstSeenAt time.Time
	LastSeenAt  time.Time
	DecidedAt   time.Time
	DecidedBy   string
	Decision    string
	Detail      string // what a server last said about it
	Past        bool   // its sale's retention is over, so nothing is left to compare or repair
	Routine     bool   // maintenance may explain this halt: it is recent, and no data is known to be lost
	Recurrence  Recurrence
}

// About names the task for the catalogue of texts.
func (t Task) About() texts.About {
	about := texts.About{
		Cause: t.Cause, Scope: t.Scope, Count: t.Count, Task: strconv.FormatInt(t.ID, 10), Past: t.Past && !t.EndsOnlyItself(),
		FirstStep: t.recurrenceAdvice(), OneByOne: taskkind.Of(t.Kind).Halts(),
	}
	if len(t.Sample) > 0 {
		about.Example = t.Sample[0]
	}
	return about
}

// Traits is the task's row in the table of kinds and causes.
func (t Task) Traits() taskkind.Traits { return taskkind.OfTask(t.Kind, t.Cause) }

// LiftedByHand reports whether the task is a halt that an operator lifts by resolving it.
func (t Task) LiftedByHand() bool { return t.Traits().LiftedByHand() }

// EndsOnlyItself reports whether the task is a halt that no operator can lift.
func (t Task) EndsOnlyItself() bool { return t.Traits().Dismissal == taskkind.Refused }

// ResolvedPerActivity reports whether the task is a halt whose answer holds for all SKUs of its activity.
func (t Task) ResolvedPerActivity() bool { return t.Traits().ResolvedPerActivity }

// Covers reports whether the task concerns the scope.
func (t Task) Covers(s reservation.Scope) bool {
	return t.Scope == "" || t.Scope == s.Tag() || t.ofVersion() && t.Scope == s.VersionID().Scope(0).Tag()
}

// MayConcern reports whether the task's sample has the id, or is incomplete.
func (t Task) MayConcern(id string) bool { return slices.Contains(t.Sample, id) || t.BeyondSample() }

// BeyondSample reports whether the task is about more than its sample shows.
func (t Task) BeyondSample() bool { return t.Count > int64(len(t.Sample)) }

// TaskFilter selects tasks. An unset field matches all.
type TaskFilter struct {
	States []TaskState
	Kinds  []string
	Scope  *string // a tag, or "" for those of the whole installation
	Limit  int     // 0: no limit

	Cause      string
	ActivityID string // also selects the tasks of the whole installation, since they concern every activity
	Severities []reconcile.Severity
}

const taskColumns = `id, kind, scope, scopes, cause, count, occurrences, sample, state, first_seen_at, last_seen_at, decided_at, decided_by, decision, detail,
	coalesce((SELECT s.retention_until <= statement_timestamp() AND NOT (` + followed + `) FROM seckill.scope s
		WHERE (s.activity_id, s.sku_id, s.activity_version::text, s.bucket_id::text)
			= (split_part(manual_task.scope, ':', 2), split_part(manual_task.scope, ':', 4), split_part(manual_task.scope, ':', 6), split_part(manual_task.scope, ':', 8))), false),
	statement_timestamp()`

// List lists tasks, the one seen last first.
func (s Tasks) List(ctx context.Context, f TaskFilter) ([]Task, error) {
	limit := f.Limit
	if len(f.Severities) > 0 { // only the program knows a kind's severity
		limit = 0
	}
	tasks, err := collect(ctx, s, "list tasks", scanTask, `
		SELECT `+taskColumns+` FROM seckill.manual_task
		WHERE `+onlyIf(len(f.States) > 0, `state = ANY ($1)`)+` AND `+onlyIf(len(f.Kinds) > 0, `kind = ANY ($2)`)+`
		  AND `+onlyIf(f.Scope != nil, `scope = $3`)+` AND `+onlyIf(f.ActivityID != "", concernsActivity)+` AND `+onlyIf(f.Cause != "", `cause = $7`)+`
		ORDER BY last_seen_at DESC, id DESC LIMIT nullif($4, 0)`,
		append([]TaskState{}, f.States...), append([]string{}, f.Kinds...), f.Scope, limit, f.ActivityID, maxScopes, f.Cause)
	if len(f.Severities) > 0 {
		tasks = slices.DeleteFunc(tasks, func(t Task) bool { return !slices.Contains(f.Severities, t.Severity()) })
		tasks = tasks[:min(len(tasks), cmp.Or(f.Limit, len(tasks)))]
	}
	return tasks, err
}

// DecidedSince lists the tasks of those scopes that have been ended since then, by the server's clock.
func (s Tasks) DecidedSince(ctx context.Context, scopes []string, since time.Time) ([]Task, error) {
	return collect(ctx, s, "list the tasks that were just decided", scanTask, `
		SELECT `+taskColumns+` FROM seckill.manual_task
		WHERE scope = ANY ($1) AND state IN ('resolved', 'rejected') AND decided_at BETWEEN $2 AND clock_timestamp()`, scopes, since)
}

// Get is one task, or [ErrNotFound].
func (s Tasks) Get(ctx context.Context, id int64) (Task, error) {
	tasks, err := collect(ctx, s, "read a task", scanTask, `SELECT `+taskColumns+` FROM seckill.manual_task WHERE id = $1`, id)
	return first(tasks, err, fmt.Sprint("task ", id))
}

func scanTask(row pgx.CollectableRow) (Task, error) {
	var t Task
	var now time.Time
	var decidedAt *time.Time
	var decidedBy, decision *string
	err := row.Scan(&t.ID, &t.Kind, &t.Scope, &t.Scopes, &t.Cause, &t.Count, &t.Occurrences, &t.Sample, &t.State,
		&t.FirstSeenAt, &t.LastSeenAt, &decidedAt, &decidedBy, &decision, &t.Detail, &t.Past, &now)
	t.FirstSeenAt, t.LastSeenAt, t.DecidedAt = t.FirstSeenAt.UTC(), t.LastSeenAt.UTC(), moment(decidedAt)
	t.DecidedBy, t.Decision = text(decidedBy), text(decision)
	if len(t.Scopes) == 0 {
		t.Scopes = nil
	}
	t.Routine = t.mayBeMaintenance(now)
	parseRecurrence(&t)
	return t, err
}

// Halts lists the open tasks that hold releases back.
func (s Tasks) Halts(ctx context.Context) ([]Task, error) {
	return s.List(ctx, TaskFilter{States: Unresolved, Kinds: taskkind.Where(taskkind.Traits.HoldsReleases)})
}

// TasksOf returns those of the tasks that are unresolved, by id.
func (s Tasks) TasksOf(ctx context.Context, ids []int64) ([]Task, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	return collect(ctx, s, "read tasks", scanTask,
		`SELECT `+taskColumns+` FROM seckill.manual_task WHERE id = ANY ($1) AND state IN ('open', 'approved') ORDER BY id`, ids)
}

// Gathered reports whether the task stands for the same trouble in several scopes.
func (t Task) Gathered() bool {
	return taskkind.Of(t.Kind).Gathered && (t.Scope == "" || t.ofVersion())
}

func (t Task) ofVersion() bool { return reservation.Task{Kind: t.Kind, Cause: t.Cause}.OfVersion() }

// maxScopes bounds the scopes that a gathered task lists.
const maxScopes = 1000

// trouble is what the reports of one gathered task have in common.
type trouble struct{ kind, cause string }

// gather finds the troubles of gathered kinds that concern several scopes. The one task of a trouble names its scope as
// long as there is only one. Afterwards it names none, and lists them.
func gather(ctx context.Context, tx pgx.Tx, reports []reservation.TaskReport) (several map[trouble]bool, _ error) {
	scopes := map[trouble]string{}
	for _, r := range reports {
		key := trouble{r.Kind, storable(r.Cause)}
		if first, known := scopes[key]; known && first != r.Scope {
			scopes[key] = ""
		} else if !known && taskkind.Of(r.Kind).Gathered && !(Task{Kind: r.Kind, Cause: r.Cause}).ofVersion() {
			scopes[key] = r.Scope
		}
	}
	if len(scopes) == 0 {
		return nil, nil
	}
	// Two workers would otherwise each find no task, and open one.
	if _, err := tx.Exec(ctx, `SELECT pg_advisory_xact_lock(hashtextextended('seckill: gather tasks', 0))`); err != nil {
		return nil, err
	}
	several = map[trouble]bool{}
	for key, scope := range scopes {
		var elsewhere bool
		err := tx.QueryRow(ctx, `
			WITH unresolved AS (SELECT id, scope FROM seckill.manual_task WHERE (kind, cause) = ($1, $2) AND state IN ('open', 'approved')),
			widened AS (
				UPDATE seckill.manual_task SET scope = '', scopes = ARRAY[scope] WHERE id = (SELECT min(id) FROM unresolved)
				AND EXISTS (SELECT FROM unresolved WHERE scope <> $3) AND NOT EXISTS (SELECT FROM unresolved WHERE scope = ''))
			SELECT EXISTS (SELECT FROM unresolved WHERE scope <> $3)`, key.kind, key.cause, storable(scope)).Scan(&elsewhere)
		if err != nil {
			return nil, err
		}
		several[key] = elsewhere || scope == ""
	}
	return several, nil
}

// maxSample bounds the subjects kept with a task.
const maxSample = 20

// ReportTasks opens a task for each report, or updates the unresolved one, all or none. A task
// keeps the largest count reported and the newest subjects.
func (s *Store) ReportTasks(ctx context.Context, reports []reservation.TaskReport) error {
	if len(reports) == 0 {
		return nil
	}
	return s.write(ctx, "report tasks", func(tx pgx.Tx) error { return reportTasks(ctx, tx, reports) })
}

// taskRow is a report as the statement below reads it.
type taskRow struct {
	Kind   string   `json:"kind"`
	Scope  string   `json:"scope"`
	Scopes []string `json:"scopes"`
	Cause  string   `json:"cause"`
	Count  int      `json:"count"`
	Sample []string `json:"sample"`
	Detail string   `json:"detail"`
}

func reportTasks(ctx context.Context, tx pgx.Tx, reports []reservation.TaskReport) error {
	several, err := gather(ctx, tx, reports)
	if err != nil {
		return err
	}
	rows, err := encodeJSON(mergeReports(reports, several))
	if err != nil {
		return fmt.Errorf("encode the reports: %w", err)
	}
	_, err = tx.Exec(ctx, `
		INSERT INTO seckill.manual_task AS t (kind, scope, scopes, cause, count, sample, detail)
		SELECT r.kind, r.scope, ARRAY(SELECT DISTINCT unnest(r.scopes) ORDER BY 1 LIMIT $3), r.cause, r.count, r.sample, r.detail
		FROM jsonb_to_recordset($1::jsonb) AS r (kind text, scope text, scopes text[], cause text, count bigint, sample text[], detail text)
		ORDER BY r.kind, r.scope, r.cause
		ON CONFLICT (kind, scope, cause) WHERE state IN ('open', 'approved') DO UPDATE SET
			(count, sample) = (
				SELECT greatest(t.count, excluded.count, count(*)), coalesce(array_agg(m.subject ORDER BY m.place), '{}')
				FROM (SELECT u.subject, min(u.place) AS place
				      FROM unnest(excluded.sample || t.sample) WITH ORDINALITY AS u (subject, place)
				      GROUP BY u.subject ORDER BY place LIMIT $2) AS m),
			scopes = ARRAY(SELECT DISTINCT unnest(t.scopes || excluded.scopes) ORDER BY 1 LIMIT $3),
			detail = coalesce(nullif(excluded.detail, ''), t.detail),
			occurrences = t.occurrences + 1,
			last_seen_at = clock_timestamp()`, rows, maxSample, maxScopes)
	return err
}

// mergeReports merges reports of the same kind, scope and cause, and sorts them so that two
// workers cannot deadlock. Text is made storable first, because that can make two causes equal.
func mergeReports(reports []reservation.TaskReport, several map[trouble]bool) []taskRow {
	var rows []taskRow
	for _, r := range reports {
		r.Kind, r.Scope, r.Cause = storable(r.Kind), storable(r.Scope), storable(r.Cause)
		var listed []string
		if several[trouble{r.Kind, r.Cause}] && r.Scope != "" {
			r.Scope, listed = "", []string{r.Scope}
		}
		i := slices.IndexFunc(rows, func(t taskRow) bool { return t.Kind == r.Kind && t.Scope == r.Scope && t.Cause == r.Cause })
		if i < 0 {
			rows = append(rows, taskRow{Kind: r.Kind, Scope: r.Scope, Cause: r.Cause, Sample: []string{}, Detail: storable(r.Detail)})
			i = len(rows) - 1
		}
		rows[i].Count += r.Count
		rows[i].Scopes = append(rows[i].Scopes, listed...)
		for _, subject := range r.Sample {
			subject = storable(subject)
			if subject != "" && len(rows[i].Sample) < maxSample && !slices.Contains(rows[i].Sample, subject) {
				rows[i].Sample = append(rows[i].Sample, subject)
			}
		}
	}
	slices.SortFunc(rows, func(a, b taskRow) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Scope, b.Scope), cmp.Compare(a.Cause, b.Cause))
	})
	return rows
}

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
func (s Tasks) LiftChanged(ctx context.Context, tasks map[int64]time.Time, refenced int) error {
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
			RETURNING t.id`, ids, reported, actor, decision, reservation.TaskPostgresChanged, pgauthority.CauseOtherServer)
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

// Resolve ends a task, which lifts its halt. Errors: [ErrNotFound], [*TaskDecidedError],
// [ErrNotLiftedByHand].
func (s Tasks) Resolve(ctx context.Context, id int64, actor, reason string) error {
	return s.decide(ctx, id, TaskResolved, actor, reason)
}

// Reject ends a task without doing what it proposes, with actor and reason
// in it and in the audit trail. A cause that stays is reported as another task.
// Errors are those of ResolveTask, and [ErrHaltNotRejected].
func (s Tasks) Reject(ctx context.Context, id int64, actor, reason string) error {
	return s.decide(ctx, id, TaskRejected, actor, reason)
}

func (s Tasks) decide(ctx context.Context, id int64, as TaskState, actor, reason string) error {
	err := s.write(ctx, "end a task", func(tx pgx.Tx) error {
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
		case t.EndsOnlyItself() && t.Traits().Closer == taskkind.SanityChecks:
			return ErrNotOverruled // and the transaction takes the change back
		case t.EndsOnlyItself():
			return ErrNotLiftedByHand
		case t.LiftedByHand() && as == TaskRejected:
			return ErrHaltNotRejected
		}
		return addAudit(ctx, tx, AuditEntry{
			Actor: actor, Action: "task_" + string(as), Scope: t.Scope, Subject: strconv.FormatInt(id, 10), Reason: reason,
			Detail: map[string]any{"kind": t.Kind, "cause": t.Cause},
		})
	})
	if err == nil {
		Jobs(s).RequestFollowUp(ctx, actor)
	}
	return err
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

// ClosedByDaemon reports whether the actor is one under which the daemon closes tasks automatically.
func ClosedByDaemon(actor string) bool {
	return actor == "reconciler" || actor == controlActor || actor == limitActor
}

// ResolveOver resolves those of the open tasks that were last seen before notSince, by the
// server's clock. It returns how many.
func (s Tasks) ResolveOver(ctx context.Context, ids []int64, notSince time.Time, actor, reason string) (resolved int, err error) {
	if len(ids) == 0 {
		return 0, nil
	}
	err = s.write(ctx, "resolve tasks that are over", func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, `
			WITH over AS (
				UPDATE seckill.manual_task SET state = 'resolved', decided_at = clock_timestamp(), decided_by = $3, decision = $4
				WHERE id = ANY ($1) AND state = 'open' AND last_seen_at < $2 RETURNING id, kind, scope, cause),
			noted AS (
				INSERT INTO seckill.audit_log (actor, action, scope, subject, reason, detail, command_id)
				SELECT $3, 'task_resolved', scope, id::text, $4, jsonb_build_object('kind', kind, 'cause', cause), $5 FROM over RETURNING id)
			SELECT count(*) FROM noted`, ids, notSince, actor, reason, commandID(ctx)).Scan(&resolved)
	})
	return resolved, err
}
