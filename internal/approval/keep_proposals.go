package approval

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/internal/stores/pgstore"
)

// Keep stores the plan's proposals: [Approver.Recall] gives them back.
func (a *Approver) Keep(ctx context.Context, plan Plan) error {
	var kept []pgstore.Proposal
	for _, p := range plan.Proposals {
		if p.Action == None {
			continue
		}
		expected, err := json.Marshal(p.Expected)
		if err != nil {
			return fmt.Errorf("encode the proposal for %s: %w", p.ID, err)
		}
		kept = append(kept, pgstore.Proposal{ReservationID: p.ID, Action: string(p.Action), Expected: expected})
	}
	return a.Postgres.SaveProposals(ctx, plan.Task.ID, kept)
}

// Recall replaces fresh proposals with the stored ones, because those are what the person saw and approves. It
// also adds stored ones that the search no longer finds. [Approver.Apply] then detects what has changed.
func (a *Approver) Recall(ctx context.Context, plan Plan) (Plan, error) {
	ids := plan.Selection.Reservations
	if len(ids) == 0 {
		for _, p := range plan.Proposals {
			ids = append(ids, p.ID)
		}
		more, err := a.Postgres.ProposedIDs(ctx, plan.Task.ID, max(plan.Selection.Max-len(ids), 0))
		if err != nil {
			return plan, err
		}
		ids = append(ids, more...)
	}
	kept, err := a.Postgres.Proposals(ctx, plan.Task.ID, ids)
	if err != nil {
		return plan, err
	}
	plan.Proposals = slices.Clone(plan.Proposals)
	for _, k := range kept {
		p := Proposal{Scope: plan.Scope, ID: k.ReservationID, Action: Action(k.Action)}
		if !plan.Selection.asksFor(plan.Task, p.Action) {
			continue
		}
		if err := json.Unmarshal(k.Expected, &p.Expected); err != nil {
			return plan, fmt.Errorf("read the proposal for %s: %w", p.ID, err)
		}
		p.Does = p.text()
		switch i := slices.IndexFunc(plan.Proposals, func(q Proposal) bool { return q.ID == p.ID }); {
		case i < 0 && plan.Task.Gathered(): // only the search knows its scope
		case i < 0:
			plan.Proposals = append(plan.Proposals, p)
		case p.Action != Accept || p.Expected != plan.Proposals[i].Expected: // the fresh one also describes the difference
			p.Scope = plan.Proposals[i].Scope
			plan.Proposals[i] = p
		}
	}
	return plan, nil
}
