package rebuild

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// reopen ends the rebuild of the verified versions, which may sell again, and of the blocked ones, which stay paused.
// An unverified version remains in the rebuilding state for the next attempt.
func (r *run) reopen(ctx context.Context) error {
	ended := scopesOf(r.plan.with(Planned, Blocked))
	if len(ended) == 0 {
		return nil
	}

	if _, err := r.sales.KeepCurrent(ctx, true); err != nil {
		return err
	}

	r.plan.Notes = append(r.plan.Notes, r.sales.AwaitDurability(ctx, ended)...)

	for _, v := range r.plan.with(Blocked) {
		if err := r.keepPaused(ctx, v); err != nil {
			return err
		}
	}

	r.followShop(ctx)

	if err := r.sales.ReopenRebuilt(ctx, r.plan.scopes(), r.actor, r.reason); err != nil {
		return err
	}

	if err := r.describeStates(ctx, r.plan); err != nil {
		return err
	}

	if err := r.postgres.Registry.EndRebuild(ctx, ended, r.actor, r.reason); err != nil {
		return err
	}

	if err := r.complete(ctx, ended); err != nil {
		return err
	}

	for _, v := range r.plan.with(Planned) {
		v.Outcome = Rebuilt
	}

	r.noteImported()

	return r.resolveTasks(ctx, ended)
}

// followShop applies the stock rule to the rebuilt versions, since the shop may have sold their goods elsewhere meanwhile.
func (r *run) followShop(ctx context.Context) {
	var versions []reservation.VersionID
	for _, v := range r.plan.with(Planned) {
		if len(v.unclosed()) > 0 && v.buckets[0].EndsAt.After(time.Now()) {
			versions = append(versions, v.VersionID)
		}
	}

	followed, warnings := r.sales.FollowAtOnce(ctx, versions, r.actor)
	r.plan.Notes = append(r.plan.Notes, warnings...)

	for _, v := range r.plan.with(Planned) {
		available := max(v.Left+followed[v.VersionID].Units, 0)
		v.Units += available - v.Left
		v.Left = available
	}
}

// complete lets the buckets answer buyers again, instead of SYSTEM_BUSY. It runs after the end of the rebuild is recorded,
// so that a later attempt never has to pause a bucket that answers buyers. If it is interrupted, the daemon repeats it.
func (r *run) complete(ctx context.Context, scopes []reservation.Scope) error {
	err := r.sales.Complete(ctx, scopes)
	if undecided, is := errors.AsType[*sales.StateError](err); is {
		r.plan.Notes = append(r.plan.Notes, undecided.Explanation())
		return nil
	}
	return err
}

// keepPaused records a blocked version's pause as a pause of its SKU, which survives a roll and resuming the activity.
func (r *run) keepPaused(ctx context.Context, v *Version) error {
	reason := pgstore.FoundByRebuild + v.Detail.EN
	v.Detail = texts.Say("rebuild.blocked", "why", v.Detail, "flags", texts.VersionFlags(v.VersionID))
	return r.postgres.Registry.PauseScopes(ctx, v.unclosed(), pgstore.PauseOfSKU, r.actor, reason)
}

// noteImported tells the operator what imported sales still need, since a rebuild does not reopen them. It advises a resume
// only for the versions that nothing else keeps paused.
func (r *run) noteImported() {
	var notes []texts.Text
	imported := false
	for _, v := range r.plan.with(Rebuilt, Blocked) {
		imported = imported || v.buckets[0].Imported
		if note := sales.ResumeImportedStep(v.VersionID); v.Outcome == Rebuilt && v.awaitsShop && !slices.Contains(notes, note) {
			notes = append(notes, note)
		}
	}

	if imported && len(notes) == 0 {
		notes = append(notes, texts.Say("rebuild.imported_fields"))
	}

	r.plan.Notes = append(r.plan.Notes, notes...)
}
