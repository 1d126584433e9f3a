package console

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/admin"
	"github.com/seckill/reconciler/internal/approval"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/view"
	"github.com/seckill/reconciler/reconcile"
)

// actorOf is the person behind a change, as the audit trail names them.
func actorOf(r *http.Request) string { return admin.CallerOf(r.Context()).Actor }

// taskRow is a task with its entry of the catalogue.
type taskRow struct {
	view.Task

	Entry    texts.Entry
	Severity reconcile.Severity
	Open     bool
	OpenFor  time.Duration // until now, or until it was decided
}

func rowOfTask(t pgstore.Task) taskRow {
	kind, _ := reconcile.Kind(t.Kind)
	row := taskRow{
		Task: view.OfTask(t), Entry: texts.Kind(t.Kind, t.About()), Severity: cmp.Or(kind.Severity, reconcile.SeverityError),
		Open: slices.Contains(pgstore.Unresolved, t.State), OpenFor: time.Since(t.FirstSeenAt),
	}
	if !row.Open {
		row.OpenFor = t.DecidedAt.Sub(t.FirstSeenAt)
	}
	return row
}

func (t taskRow) covers(f reconcile.Finding) bool {
	return t.Kind == f.Check && t.Scope == f.Scope.Reservation().Tag()
}

// taskRows lists the open tasks by severity, risk and age, and then the decided ones.
func (c *Console) taskRows(ctx context.Context, filter pgstore.TaskFilter) ([]taskRow, error) {
	tasks, err := c.Daemon.Postgres.Tasks(ctx, filter)
	if err != nil {
		return nil, err
	}
	var open, decided []taskRow
	for _, t := range tasks {
		if row := rowOfTask(t); row.Open {
			open = append(open, row)
		} else {
			decided = append(decided, row)
		}
	}
	slices.SortFunc(open, func(a, b taskRow) int {
		return cmp.Or(cmp.Compare(a.Severity.Gravity(), b.Severity.Gravity()), cmp.Compare(a.Entry.Risk.Rank(), b.Entry.Risk.Rank()),
			a.FirstSeenAt.Compare(b.FirstSeenAt), cmp.Compare(a.ID, b.ID))
	})
	return append(open, decided...), nil
}

func (c *Console) tasks(w http.ResponseWriter, r *http.Request) error {
	filter := pgstore.TaskFilter{States: pgstore.Unresolved}
	all := r.URL.Query().Get("all") != ""
	if all {
		filter.States = nil
	}
	rows, err := c.taskRows(r.Context(), filter)
	if err != nil {
		return err
	}
	const listed = 500
	rows, more := firstN(rows, listed)
	c.render(w, r, http.StatusOK, "tasks", map[string]any{"More": more, "Tasks": rows, "All": all})
	return nil
}

// taskData is a task with what is proposed for it.
type taskData struct {
	taskRow

	Findings    []reconcile.Finding // of the last comparison: they have the values of both sides
	Halts       bool                // resolving it lifts a halt
	EndsItself  bool                // only the daemon can resolve it
	NeedsPause  bool                // a recount is proposed only for a paused bucket
	NoAction    bool                // there is nothing to approve in tasks of its kind
	Single      bool                // one reservation at a time is approved
	Selected    string              // the reservation that is looked at, empty: all
	Proposals   []view.Proposal
	Actions     int // proposals that do something
	Truncated   bool
	Unclear     int
	NotProposed *pageError // why nothing is proposed
	Fingerprint string     // of the plan shown, see [Console.approve]
}

// selectionOf is the reservation that the address names, or all behind the task.
func selectionOf(r *http.Request) (sel approval.Selection) {
	if id := strings.TrimSpace(r.URL.Query().Get("reservation")); id != "" {
		sel.Reservations = []string{id}
	}
	return sel
}

func (c *Console) task(w http.ResponseWriter, r *http.Request) error {
	t, err := c.readTask(r.Context(), r.PathValue("id"))
	if err != nil {
		return err
	}
	data := taskData{
		taskRow: rowOfTask(t), EndsItself: t.EndsOnlyItself(), Halts: t.LiftedByHand(),
	}
	if data.Open {
		if data.Findings, err = c.Daemon.Postgres.TaskFindings(r.Context(), t); err != nil {
			return err
		}
		sel := selectionOf(r)
		data.Selected = strings.Join(sel.Reservations, "")
		data.Single = errors.Is(approval.Check(t, approval.Selection{}), approval.ErrNoReservation)
		plan, err := c.Daemon.Approver().Propose(r.Context(), t, sel)
		switch {
		case errors.Is(err, approval.ErrNoReservation): // the page asks for one
		case isA[*approval.NoActionError](err):
			data.NoAction = true
		case err != nil:
			data.NotProposed = new(describeError(err))
		default:
			if err := data.take(plan); err != nil {
				return err
			}
		}
	}
	c.render(w, r, http.StatusOK, "task", data)
	return nil
}

func (d *taskData) take(plan approval.Plan) error {
	d.Proposals, d.Truncated, d.Unclear = view.OfProposals(plan.Proposals), plan.Truncated, plan.Unclear
	for _, p := range plan.Proposals {
		d.NeedsPause = d.NeedsPause || p.ID == d.Scope && strings.Contains(p.Why.EN, "`reconciler scope pause ")
		if p.Action != approval.None {
			d.Actions++
		}
	}
	var err error
	d.Fingerprint, err = plan.Fingerprint()
	return err
}

func (c *Console) readTask(ctx context.Context, number string) (pgstore.Task, error) {
	id, err := strconv.ParseInt(number, 10, 64)
	if err != nil {
		return pgstore.Task{}, failedWith(http.StatusNotFound, "%q is not a task number", number)
	}
	return c.Daemon.Postgres.Task(ctx, id)
}
