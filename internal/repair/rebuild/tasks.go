package rebuild

import (
	"context"
	"slices"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// LostBuckets lists the buckets of an activity that [Rebuilder.Run] would rebuild, except for closed ones. It changes nothing.
func (b *Rebuilder) LostBuckets(ctx context.Context, activityID string) ([]reservation.Scope, error) {
	p, err := b.findLost(ctx, activityID)
	if err != nil {
		return nil, err
	}
	return unclosedOf(p.Versions), nil
}

// openTasks reports the loss as the daemon does, which may not be running or not have noticed it yet.
func (r *run) openTasks(ctx context.Context) error {
	return r.postgres.ReportTasks(ctx, pgstore.LostBucketTasks(unclosedOf(r.plan.Versions)))
}

func unclosedOf(versions []*Version) (scopes []reservation.Scope) {
	for _, v := range versions {
		scopes = append(scopes, v.unclosed()...)
	}
	return scopes
}

// unclosed lists the buckets that call for a task.
func (v *Version) unclosed() (scopes []reservation.Scope) {
	for _, b := range v.buckets {
		if b.State != reservation.ScopeClosed && (b.Rebuilding || slices.Contains(v.lost, b.Scope)) {
			scopes = append(scopes, b.Scope)
		}
	}
	return scopes
}

// tasks returns the activity's open config_missing tasks by their bucket's tag.
func (b *Rebuilder) tasks(ctx context.Context, activityID string) (map[string]pgstore.Task, error) {
	tasks, err := b.postgres.Tasks.List(ctx, pgstore.TaskFilter{
		States: pgstore.Unresolved, Kinds: []string{reservation.TaskConfigMissing}, ActivityID: activityID,
	})
	byTag := map[string]pgstore.Task{}
	for _, t := range tasks {
		byTag[t.Scope] = t
	}
	return byTag, err
}

func (r *run) resolveTasks(ctx context.Context, scopes []reservation.Scope) error {
	tasks, err := r.tasks(ctx, r.plan.ActivityID)
	if err != nil {
		return err
	}

	var ids []int64
	for _, scope := range scopes {
		if t, open := tasks[scope.Tag()]; open {
			ids = append(ids, t.ID)
		}
	}

	return r.postgres.Tasks.ResolveRepaired(ctx, ids, r.actor, r.reason)
}

// NoteOtherLosses keeps the success of one activity from passing for the end of a loss that has hit several. It replaces
// the plan's earlier note.
func (b *Rebuilder) NoteOtherLosses(ctx context.Context, p *Plan) {
	p.Notes = slices.DeleteFunc(p.Notes, func(note texts.Text) bool { return note == p.OthersLost })
	p.OthersLost = texts.Text{}

	filter := pgstore.TaskFilter{States: pgstore.Unresolved, Kinds: []string{reservation.TaskConfigMissing}}
	tasks, _ := b.postgres.Tasks.List(ctx, filter) // the rebuild has succeeded either way, and `status` lists them too

	others := slices.DeleteFunc(pgstore.TaskGroup{Tasks: tasks}.Activities(), func(id string) bool { return id == p.ActivityID })
	if len(others) > 0 {
		p.OthersLost = texts.Say("rebuild.others_lost", "n", len(others), "activity", others[0])
		p.Notes = append(p.Notes, p.OthersLost)
	}
}
