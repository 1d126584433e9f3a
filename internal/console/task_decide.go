package console

import (
	"context"
	"net/http"

	"github.com/seckill/reconciler/internal/approval"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/view"
)

// decideTask approves, rejects or resolves a task and shows what came of it.
func (c *Console) decideTask(w http.ResponseWriter, r *http.Request) error {
	t, report, err := c.decide(r)
	switch {
	case report == nil && err != nil:
		return err
	case report == nil:
		return c.seeOther(w, r, "/tasks", r.PostFormValue("action"))
	}
	status, data := http.StatusOK, map[string]any{"Task": rowOfTask(t), "Reason": r.PostFormValue("reason"), "Report": view.OfApproval(*report, false)}
	if err != nil {
		status, data["Stopped"] = statusOf(err), describeError(err)
	}
	c.render(w, r, status, "approved", data)
	return nil
}

// decide carries out the form. An approval returns its report even if it fails half-way.
func (c *Console) decide(r *http.Request) (pgstore.Task, *approval.Report, error) {
	t, err := c.readTask(r.Context(), r.PathValue("id"))
	if err != nil {
		return t, nil, err
	}
	actor := actorOf(r)
	reason, err := reasonOf(r)
	if err != nil {
		return t, nil, err
	}
	switch action := r.PostFormValue("action"); action {
	case "approve", string(approval.Accept), string(approval.Resend), string(approval.Release):
		chosen, _ := approval.ParseAction(action) // none for the plain approval
		report, err := c.approve(r.Context(), t, chosen, r.PostFormValue("fingerprint"), approval.Act{Actor: actor, Reason: reason})
		return t, report, err
	case "reject":
		return t, nil, c.Daemon.Postgres.RejectTask(r.Context(), t.ID, actor, reason)
	case "resolve":
		return t, nil, c.Daemon.Postgres.ResolveTask(r.Context(), t.ID, actor, reason)
	default:
		return t, nil, failedWith(http.StatusBadRequest, "%q is not a decision: use approve, accept, resend, release, reject or resolve", action)
	}
}

// approve applies exactly the plan that the person saw, or nothing if the plan has changed.
func (c *Console) approve(ctx context.Context, t pgstore.Task, action approval.Action, seen string, by approval.Act) (*approval.Report, error) {
	approver := c.Daemon.Approver()
	if err := c.Daemon.MayChange(ctx); err != nil {
		return nil, err
	}
	// The fingerprint selects the plan: somebody else may have staged another one since.
	plan, err := approver.Shown(ctx, t, action, seen)
	if err != nil {
		return nil, err
	}
	report, err := approver.Apply(ctx, plan, by)
	if err != nil && len(report.Results) == 0 {
		return nil, err
	}
	return &report, err
}
