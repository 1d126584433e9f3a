package approval

import (
	"context"
	"errors"
	"fmt"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// recount carries out a recount, if it is still what was proposed.
func (a *Approver) recount(ctx context.Context, plan Plan, p Proposal, by Act) ([]Result, error) {
	if err := a.mayApply(ctx, plan, []Proposal{p}); err != nil {
		return nil, err
	}
	w := &work{plan: plan, by: by, results: []Result{{Proposal: p}}}
	r := &w.results[0]
	// The search comes first. A reservation that a consumer indexes between count and search would be missed by both.
	found, err := a.findUnindexed(ctx, p)
	if err != nil {
		return nil, err
	}
	now, err := a.proposeRecount(ctx, plan.Scope)
	if err != nil {
		return nil, err
	}
	r.Before = Values{World: World{Recount: p.Expected.Recount}}
	switch {
	case now == nil:
		r.set(Already, texts.Say("recount.right"))
	case now.Action == None:
		r.set(Moved, now.Why)
	case len(found.undecided) == 0 && !found.refusal.IsZero():
		r.set(Refused, found.refusal)
	default:
		r.Before.Recount = now.Expected.Recount
		if moved := p.Expected.Recount.moved(now.Expected.Recount); !moved.IsZero() {
			r.set(Moved, moved)
		}
	}
	if r.Outcome != "" {
		return w.results, a.finishRecount(ctx, plan, r, now)
	}
	// Search and count may have taken minutes, in which somebody held the scope or decided the task.
	if err := a.mayApply(ctx, plan, []Proposal{p}); err != nil {
		return nil, err
	}
	if err := a.Postgres.AuditEach(ctx, w.entries([]*Result{r}, "repair_started")); err != nil {
		return nil, fmt.Errorf("cannot write the audit trail, so nothing was changed: %w", err)
	}
	if len(found.undecided) > 0 {
		a.reindex(ctx, r, found)
	} else {
		a.runRecount(ctx, r)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), afterLimit)
	defer cancel()
	r.After = a.readRecounted(ctx, plan.Scope)
	err = a.Postgres.AuditEach(ctx, w.entries([]*Result{r}, "repair_ended"))
	if err != nil {
		err = fmt.Errorf("the repair ran, but its outcome is missing from the audit trail: %w", err)
	}
	return w.results, errors.Join(err, a.finishRecount(ctx, plan, r, nil))
}

func (a *Approver) runRecount(ctx context.Context, r *Result) {
	e := r.Expected.Recount
	reply, err := a.Redis.Recount(ctx, r.Scope, lua.RecountArgs{
		Seen: e.Seen, Initial: e.Becomes.Initial, Available: e.Becomes.Available, Reserved: e.Becomes.Reserved, ReleasedTotal: e.Becomes.ReleasedTotal,
	})
	switch {
	case err != nil:
		r.failed(err)
	case reply.Code == lua.RecountDone:
		r.set(Applied, texts.Text{})
	case reply.Code == lua.RecountAlready:
		r.set(Already, texts.Say("approval.faster"))
	case reply.Code == lua.RecountChanged, reply.Code == lua.RecountNotStopped:
		r.set(Moved, refusal("recount", reply.Code))
	default:
		r.set(Refused, refusal("recount", reply.Code))
	}
	if r.Outcome != Applied {
		return
	}
	if e.Becomes.Available == 0 {
		_ = a.Redis.PublishSoldOut(ctx, r.Scope) // best effort
	} else {
		_ = a.Redis.PublishAvailable(ctx, []reservation.Scope{r.Scope})
	}
}

// readRecounted reads the stock as it is afterwards, for the audit trail.
func (a *Approver) readRecounted(ctx context.Context, scope reservation.Scope) Values {
	state, seen, err := a.Redis.StockText(ctx, scope)
	if err != nil {
		return Values{}
	}
	return Values{World: World{Recount: &Recounting{State: state, Seen: seen}}, Stock: a.stock(ctx, scope)}
}

// finishRecount deletes a finished proposal, or replaces an outdated one.
func (a *Approver) finishRecount(ctx context.Context, plan Plan, r *Result, now *Proposal) error {
	if r.Outcome == Refused || r.Outcome == Failed { // still proposed
		return nil
	}
	if err := a.Postgres.DropProposals(ctx, plan.Task.ID, []string{r.ID}); err != nil {
		return fmt.Errorf("delete the finished proposals: %w", err)
	}
	if now == nil {
		return nil
	}
	return a.Keep(ctx, Plan{Task: plan.Task, Proposals: []Proposal{*now}})
}
