package sales

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// Recreate gives the lost ones among the buckets new keys, with all their registered units available. Afterwards none
// of the buckets sells, and the new ones await [Manager.Complete]. Call it only after [pgstore.Registry.BeginRebuild].
func (m *Manager) Recreate(ctx context.Context, scopes []reservation.Scope, lost map[reservation.Scope]bool) error {
	buckets, err := m.rebuilding(ctx, scopes)
	if err != nil {
		return err
	}
	lineages, err := m.lineages(ctx, buckets)
	if err != nil {
		return err
	}
	intents, err := m.intentsOf(ctx, scopes)
	if err != nil {
		return err
	}
	for portion := range slices.Chunk(buckets, portionBuckets) {
		batch := m.redis.Writer().Batch()
		created := map[reservation.Scope]*lua.Result[lua.ProvisionReply]{}
		var paused []reservation.Scope
		for _, b := range portion {
			state := lua.State(b.State)
			if state == lua.StateActive { // an older release does not refuse to resume it
				state = lua.StatePaused
			}
			if lost[b.Scope] {
				args := provisionArgs(b, state, lineages[b.Scope.VersionID()])
				args.Incomplete = true
				args.StateChangeID = string(intents[b.Scope].StateHistory.Newest())
				args.TimesChangeID = string(intents[b.Scope].TimesHistory.Newest())
				created[b.Scope] = batch.Provision(b.Scope, args)
			} else if state == lua.StatePaused { // an interrupted attempt may have reopened it
				paused = append(paused, b.Scope)
			}
		}
		if err := runCreation(ctx, batch, created); err != nil {
			return err
		}
		if err := m.setState(ctx, paused, lua.StateActive, newStop(lua.StatePaused, pgstore.PauseOfRebuild)); err != nil {
			return err
		}
	}
	if err := m.linkPredecessors(ctx, lineages); err != nil {
		return err
	}
	return m.listVersions(ctx, buckets)
}

// PointToLost sends gateways to versions that Redis has lost. Their buyers then hear SYSTEM_BUSY and try again, instead
// of hearing from the version before that the sale has ended.
func (m *Manager) PointToLost(ctx context.Context, scopes []reservation.Scope) error {
	buckets, err := m.registered(ctx, versionIDs(scopes)...)
	if err != nil {
		return err
	}

	lineages, err := m.lineages(ctx, buckets)
	if err != nil {
		return err
	}
	if err := m.linkPredecessors(ctx, lineages); err != nil {
		return err
	}

	_, err = m.KeepCurrent(ctx, true)

	return err
}

func (m *Manager) intentsOf(ctx context.Context, scopes []reservation.Scope) (map[reservation.Scope]pgstore.Intent, error) {
	intents, err := m.postgres.Registry.Intents(ctx, versionIDs(scopes))

	byScope := make(map[reservation.Scope]pgstore.Intent, len(intents))
	for _, intent := range intents {
		byScope[intent.Scope] = intent
	}

	return byScope, err
}

func runCreation(ctx context.Context, batch *lua.Batch, results map[reservation.Scope]*lua.Result[lua.ProvisionReply]) error {
	if err := batch.Run(ctx); err != nil {
		return err
	}
	for scope, result := range results {
		reply, err := result.Get()
		if err != nil {
			return err
		}
		if reply.Code != lua.ProvisionCreated && reply.Code != lua.ProvisionSame {
			return fmt.Errorf("create the keys of %s: Redis says %s, so something else has written them", scope, reply.Code)
		}
	}
	return nil
}

// ReopenRebuilt resumes the buckets that only their rebuild has paused. An imported one stays paused, because the
// registry lacks what the shop's own tool had written.
func (m *Manager) ReopenRebuilt(ctx context.Context, scopes []reservation.Scope, actor, reason string) error {
	buckets, err := m.rebuilding(ctx, scopes)
	if err != nil {
		return err
	}
	pauses, err := m.postgres.Registry.Pauses(ctx, buckets)
	if err != nil {
		return err
	}
	buckets = slices.DeleteFunc(buckets, func(b pgstore.RegisteredScope) bool { return b.Imported || !pauses[b.Scope].OnlyRebuild() })
	return m.open(ctx, pgstore.ScopesOf(buckets), lua.StatePaused, actor, reason)
}

// ResumeImportedStep says how to reopen the imported sales of an activity after their rebuild.
func ResumeImportedStep(v reservation.VersionID) texts.Text {
	flags := fmt.Sprintf("--activity %s --version %d", v.ActivityID, v.Version)
	return texts.Sentences(texts.Say("rebuild.imported_fields"), texts.Say("rebuild.imported_step", "flags", flags))
}

func (m *Manager) rebuilding(ctx context.Context, scopes []reservation.Scope) ([]pgstore.RegisteredScope, error) {
	named := setOf(scopes)
	all, err := m.registered(ctx, versionIDs(scopes)...)
	return slices.DeleteFunc(all, func(b pgstore.RegisteredScope) bool { return !named[b.Scope] || !b.Rebuilding }), err
}

// refuseRebuilding keeps a resume or a roll from offering units whose orders are not restored yet.
func refuseRebuilding(buckets []pgstore.RegisteredScope) error {
	for _, b := range buckets {
		if b.Rebuilding && b.State != reservation.ScopeClosed && b.RetentionUntil.After(time.Now()) {
			return &StateError{b.Scope, texts.Say("state.rebuilding", "command", texts.RebuildCommand(b.Scope.ActivityID))}
		}
	}
	return nil
}
