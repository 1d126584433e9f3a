package console

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/seckill/reconciler/internal/admin"
	"github.com/seckill/reconciler/internal/approval"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/view"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// actorOf is the person behind a change, as the audit trail names them.
func actorOf(r *http.Request) string { return admin.CallerOf(r.Context()).Actor }

// taskRow is a task with the page of its version, if it has one.
type taskRow struct {
	view.Task

	ScopePath string
}

func (c *Console) taskRows(ctx context.Context, filter pgstore.TaskFilter) ([]taskRow, error) {
	tasks, err := c.Daemon.Postgres.Tasks(ctx, filter)
	if err != nil {
		return nil, err
	}
	rows := make([]taskRow, len(tasks))
	for i, t := range tasks {
		rows[i] = taskRow{Task: view.OfTask(t), ScopePath: pathOfTag(t.Scope)}
	}
	return rows, nil
}

func pathOfTag(tag string) string {
	scope, err := reservation.ParseTag(tag)
	if err != nil {
		return ""
	}
	return versionPath(scope.ActivityID, scope.SKUID, scope.Version)
}

// link is an id and, if it has one, its page.
type link struct{ Text, Path string }

// named links a task's sample: usually a reservation, sometimes a request or a scope.
func named(kind, subject string) link {
	path := pathOfTag(subject)
	switch {
	case path != "" || reservation.ValidateID(subject) != nil:
	case kind == reconcile.CheckRequestResultMismatch:
		path = "/reservations?request=" + url.QueryEscape(subject)
	default:
		path = "/reservations?id=" + url.QueryEscape(subject)
	}
	return link{subject, path}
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
	c.render(w, r, http.StatusOK, "tasks", map[string]any{"Tasks": rows, "All": all})
	return nil
}

// taskData is a task with what is proposed for it.
type taskData struct {
	taskRow

	Compares    string // what the task's kind looks at
	Advice      string // what a person does about it
	Halts       bool   // releases of its scope wait for the person
	EndsItself  bool   // and not by a person's word
	Open        bool
	NoAction    bool   // there is nothing to approve in tasks of its kind
	Single      bool   // one reservation at a time is approved
	Selected    string // the reservation that is looked at, empty: all
	Proposals   []view.Proposal
	Actions     int // proposals that do something
	Truncated   bool
	Unclear     int
	NotProposed string // why nothing is
	Fingerprint string // of what is shown, see [Console.approve]
}

// selectionOf is the reservation that the address names, or all behind the task.
func selectionOf(r *http.Request) (sel approval.Selection) {
	if id := strings.TrimSpace(r.URL.Query().Get("reservation")); id != "" {
		sel.Reservations = []string{id}
	}
	return sel
}

func (c *Console) task(w http.ResponseWriter, r *http.Request) error {
	t, err := c.findTask(r)
	if err != nil {
		return err
	}
	data := taskData{taskRow: taskRow{Task: view.OfTask(t), ScopePath: pathOfTag(t.Scope)}}
	kind, _ := reconcile.Kind(t.Kind)
	data.Compares, data.Advice, data.Halts = kind.Compares, kind.Advice, t.Kind == reservation.TaskReleaseStorm
	data.EndsItself = t.Kind == reservation.TaskPostgresChanged
	data.Open = t.State == pgstore.TaskOpen || t.State == pgstore.TaskApproved
	if data.Open {
		sel := selectionOf(r)
		data.Selected = strings.Join(sel.Reservations, "")
		data.Single = errors.Is(approval.Check(t, approval.Selection{}), approval.ErrNoReservation)
		plan, err := c.Daemon.Approver().Propose(r.Context(), t, sel)
		none, noAction := errors.AsType[*approval.NoActionError](err)
		switch {
		case errors.Is(err, approval.ErrNoReservation): // the page asks for one
		case noAction:
			data.NoAction, data.Advice = true, none.Advice // it knows the scope
		case err != nil:
			data.NotProposed = err.Error()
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
		if p.Action != approval.None {
			d.Actions++
		}
	}
	var err error
	d.Fingerprint, err = plan.Fingerprint()
	return err
}

func (c *Console) findTask(r *http.Request) (pgstore.Task, error) {
	id, err := strconv.ParseInt(r.PathValue("id"), 10, 64)
	if err != nil {
		return pgstore.Task{}, failedWith(http.StatusNotFound, "%q is not a task number", r.PathValue("id"))
	}
	return c.Daemon.Postgres.Task(r.Context(), id)
}

// decideTask approves, rejects or resolves a task and shows what came of it.
func (c *Console) decideTask(w http.ResponseWriter, r *http.Request) error {
	t, report, err := c.decide(r)
	switch {
	case report == nil && err != nil:
		return err
	case report == nil:
		return c.seeOther(w, r, "/tasks", r.PostFormValue("action"))
	}
	status, data := http.StatusOK, map[string]any{"Task": view.OfTask(t), "Report": view.OfApproval(*report, false)}
	if err != nil {
		status, data["Stopped"] = statusOf(err), describeError(err)
	}
	c.render(w, r, status, "approved", data)
	return nil
}

// decide carries out the form. An approval returns its report even if it fails half-way.
func (c *Console) decide(r *http.Request) (pgstore.Task, *approval.Report, error) {
	t, err := c.findTask(r)
	if err != nil {
		return t, nil, err
	}
	actor := actorOf(r)
	reason, err := reasonOf(r)
	if err != nil {
		return t, nil, err
	}
	switch action := r.PostFormValue("action"); action {
	case "approve":
		report, err := c.approve(r.Context(), t, r.PostFormValue("fingerprint"), approval.Act{Actor: actor, Reason: reason})
		return t, report, err
	case "reject":
		return t, nil, c.Daemon.Postgres.RejectTask(r.Context(), t.ID, actor, reason)
	case "resolve":
		return t, nil, c.Daemon.Postgres.ResolveTask(r.Context(), t.ID, actor, reason)
	default:
		return t, nil, failedWith(http.StatusBadRequest, "%q is not a decision: use approve, reject or resolve", action)
	}
}

// approve applies exactly the plan that the person saw, or nothing if the plan has changed.
func (c *Console) approve(ctx context.Context, t pgstore.Task, seen string, by approval.Act) (*approval.Report, error) {
	approver := c.Daemon.Approver()
	if err := c.Daemon.MayChange(ctx); err != nil {
		return nil, err
	}
	// The fingerprint selects the plan: somebody else may have staged another one since.
	plan, err := approver.Shown(ctx, t, seen)
	if err != nil {
		return nil, err
	}
	report, err := approver.Apply(ctx, plan, by)
	if err != nil && len(report.Results) == 0 {
		return nil, err
	}
	return &report, err
}
