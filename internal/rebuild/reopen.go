package rebuild

import (
	"context"
	"slices"

	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
)

// reopen ends the rebuild of every version whose verification has come to a result.
func (r *run) reopen(ctx context.Context) error {
	ended := scopesOf(r.plan.with(Planned, Blocked))
	if len(ended) == 0 {
		return nil
	}
	if _, err := r.sales.KeepCurrent(ctx, true); err != nil {
		return err
	}
	for _, warning := range r.sales.AwaitDurability(ctx, r.Config.Redis, ended) {
		r.plan.Notes = append(r.plan.Notes, texts.Verbatim(warning))
	}
	for _, v := range r.plan.with(Blocked) {
		if err := r.keepPaused(ctx, v); err != nil {
			return err
		}
	}
	if err := r.sales.ReopenRebuilt(ctx, r.plan.scopes(), r.actor, r.reason); err != nil {
		return err
	}
	if err := r.describeStates(ctx, r.plan); err != nil {
		return err
	}
	if err := r.Postgres.Registry.EndRebuild(ctx, ended, r.actor, r.reason); err != nil {
		return err
	}
	for _, v := range r.plan.with(Planned) {
		v.Outcome = Rebuilt
		if v.buckets[0].Imported {
			r.noteImported(v)
		}
	}
	return r.resolveTasks(ctx, ended)
}

// keepPaused turns the pause into one of the SKU, which neither resuming the activity nor a roll ends.
func (r *run) keepPaused(ctx context.Context, v *Version) error {
	reason := "the rebuild found: " + v.Detail.EN
	v.Detail = texts.Say("rebuild.blocked", "why", v.Detail, "flags", texts.VersionFlags(v.VersionID))
	if v.buckets[0].Imported {
		r.noteImported(v)
	}
	return r.Postgres.Registry.PauseScopes(ctx, v.unclosed(), pgstore.PauseOfSKU, r.actor, reason)
}

func (r *run) noteImported(v *Version) {
	note := sales.ResumeImportedStep(v.VersionID)
	if !slices.Contains(r.plan.Notes, note) {
		r.plan.Notes = append(r.plan.Notes, note)
	}
}
