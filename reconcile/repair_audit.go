package reconcile

import (
	"context"
	"fmt"
)

// audited runs carryOut between two entries in the audit trail. If the first entry fails, nothing is changed.
func (p *repairer) audited(ctx context.Context, items []*item, carryOut func(context.Context)) {
	if err := p.trail.NoteRepairs(ctx, p.notes(RepairStarted, items)); err != nil {
		skipAll(items, "cannot write the audit trail: ", err)
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), pageLimit)
	defer cancel()
	carryOut(ctx)
	if err := p.trail.NoteRepairs(ctx, p.notes(RepairEnded, items)); err != nil {
		p.gaps = append(p.gaps, Incomplete{
			Source: SourcePostgres, Reason: fmt.Sprintf("the outcome of %d repairs is missing from the audit trail: %s", len(items), oneLine(err.Error())),
		})
	}
}

func (p *repairer) notes(stage RepairStage, items []*item) []RepairNote {
	notes := make([]RepairNote, len(items))
	for k, i := range items {
		f := i.finding
		notes[k] = RepairNote{
			Stage: stage, Actor: p.options.Actor, RunID: p.report.RunID, Check: f.Check, Scope: f.Scope.Reservation(),
			Subject: f.Subject, Why: f.Message, Before: f.Repair.Before,
		}
		if stage == RepairEnded {
			notes[k].After = f.Repair.After
			notes[k].Outcome = string(f.Repair.State) + ": " + f.Repair.Detail
		}
	}
	return notes
}
