package approval

import (
	"context"
	"iter"
	"maps"
	"slices"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/repair/rebuild"
	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// Redis has lost a bucket. Its task's plan covers all lost buckets of the activity, so that they share the waits.
func init() {
	remedies[taskkind.Rebuild] = remedy{find: (*Approver).previewRebuild, apply: (*Approver).rebuild}
}

// OneRebuildPerActivity drops the tasks that another one's rebuild covers.
func OneRebuildPerActivity(tasks []pgstore.Task) []pgstore.Task {
	covered := map[string]bool{}

	return slices.DeleteFunc(slices.Clone(tasks), func(t pgstore.Task) bool {
		activities := t.Activities()
		if taskkind.Of(t.Kind).Remedy != taskkind.Rebuild || len(activities) != 1 || t.Past {
			return false
		}
		repeated := covered[activities[0]]
		covered[activities[0]] = true
		return repeated
	})
}

// InTurn yields the index of each plan when it is due. Rebuilds come last, and share their waits.
func (a *Approver) InTurn(ctx context.Context, plans []Plan) iter.Seq[int] {
	return func(yield func(int) bool) {
		rebuilds := map[string]int{} // by activity
		for i, plan := range plans {
			if _, repeated := rebuilds[plan.Scope.ActivityID]; plan.Rebuild != nil && !repeated {
				rebuilds[plan.Scope.ActivityID] = i
			} else if !yield(i) {
				return
			}
		}

		for activityID := range a.rebuilder.InTurn(ctx, slices.Sorted(maps.Keys(rebuilds))) {
			if !yield(rebuilds[activityID]) {
				return
			}
		}
	}
}

// UnreportedLoss returns a config_missing task if the activity has lost a bucket, so that a rebuild need not wait for
// the daemon. The task is not stored and has no ID: a preview against the wrong Redis must not raise an alarm.
func (a *Approver) UnreportedLoss(ctx context.Context, activityID string) ([]pgstore.Task, error) {
	lost, err := a.rebuilder.LostBuckets(ctx, activityID)
	if len(lost) == 0 {
		return nil, err
	}
	return []pgstore.Task{{
		Kind: reservation.TaskConfigMissing, Scope: lost[0].Tag(), Cause: reservation.CauseRedisLostIt, Count: 1, State: pgstore.TaskOpen,
	}}, nil
}

func (a *Approver) previewRebuild(ctx context.Context, plan *Plan) (err error) {
	if t := plan.Task; t.Past {
		return &NoActionError{t.Kind, advice(t)}
	}

	if sel := plan.Selection; sel.Scope != "" || len(sel.Reservations) > 0 {
		return &NoActionError{plan.Task.Kind, "a rebuild cannot be limited to one bucket or reservation. " +
			"To rebuild all lost buckets of the activity, run `" + texts.RebuildCommand(plan.Scope.ActivityID) + "`"}
	}

	if plan.Rebuild, err = a.rebuilder.Preview(ctx, plan.Scope.ActivityID); err != nil {
		return err
	}

	for _, r := range rebuildResults(plan.Rebuild) {
		plan.Proposals = append(plan.Proposals, r.Proposal)
	}

	if plan.Rebuild.Approvable() {
		plan.Warning = plan.Rebuild.Confirmation()
	}

	return nil
}

// rebuild replaces the report's plan with the one that was carried out, since queued buyers get their orders meanwhile.
// The rebuild writes the audit trail and resolves the tasks itself.
func (a *Approver) rebuild(ctx context.Context, report *Report, by Act) (err error) {
	done := report.Plan.Rebuild
	if !done.Approvable() { // confirm the refusal here, since Run would first wait for the consumer
		if done, err = a.rebuilder.PreviewLocked(ctx, done.ActivityID); err != nil {
			return err
		}
	}

	if done.Approvable() {
		if done, err = a.rebuilder.Run(ctx, done.ActivityID, by.Actor, by.Reason); err != nil {
			return err
		}
	}

	plan := &report.Plan
	plan.Rebuild = done
	plan.Proposals = nil
	plan.Warning = texts.Text{}

	report.Results = rebuildResults(done)
	for _, r := range report.Results {
		plan.Proposals = append(plan.Proposals, r.Proposal)
	}

	if plan.Task.ID == 0 { // see [Approver.UnreportedLoss]
		report.Resolved = done.Complete()
		return nil
	}

	t, err := a.postgres.Tasks.Get(ctx, plan.Task.ID)
	report.Resolved = t.State == pgstore.TaskResolved

	return err
}

// RestateLosses makes the reports of one command name only the activities that are still lost at its end.
func (a *Approver) RestateLosses(ctx context.Context, reports []Report) {
	for i, r := range reports {
		if done := r.Plan.Rebuild; done != nil && !done.OthersLost.IsZero() {
			a.rebuilder.NoteOtherLosses(ctx, done)
			reports[i].Results = rebuildResults(done)
		}
	}
}

var rebuildOutcomes = map[rebuild.Outcome]Outcome{
	rebuild.Refused: Refused, rebuild.Unverified: Failed, rebuild.Blocked: Failed, rebuild.Rebuilt: Applied,
}

// rebuildResults has one result per bucket. It expects no evidence: the orders may change until the rebuild starts.
func rebuildResults(plan *rebuild.Plan) (results []Result) {
	for _, v := range plan.Versions {
		for _, scope := range v.Scopes {
			p := Proposal{Scope: scope, ID: scope.Tag(), Action: Rebuild, Does: texts.Clauses(texts.Effect(string(Rebuild)), v.Numbers(), v.Detail)}
			if v.Outcome == rebuild.Refused {
				p.Action = None
				p.Does = texts.Effect(string(None))
				p.Why = v.Detail
			}
			results = append(results, Result{Proposal: p, Outcome: rebuildOutcomes[v.Outcome], Detail: texts.Clauses(v.Detail, texts.Sentences(plan.Notes...))})
		}
	}

	return results
}
