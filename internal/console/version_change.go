package console

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/inspect"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// changeVersion holds, pauses, resumes or closes a version's buckets.
func (c *Console) changeVersion(w http.ResponseWriter, r *http.Request) error {
	id, err := c.applyToVersion(r)
	if err != nil {
		return err
	}
	return c.seeOther(w, r, cmp.Or(r.PostFormValue("next"), versionPath(id)), r.PostFormValue("action"))
}

// applyToVersion changes all buckets of the version, or the one that the form names.
func (c *Console) applyToVersion(r *http.Request) (reservation.VersionID, error) {
	id, err := versionOf(r)
	if err != nil {
		return id, err
	}
	selected := id.Selection()
	if text := r.PostFormValue("bucket"); text != "" {
		bucket, err := config.Int(text)
		if err != nil {
			return id, failedWith(http.StatusBadRequest, "bucket: %w", err)
		}
		selected.Bucket = &bucket
	}
	if r.PostFormValue("action") == "pause" {
		return id, c.pauseVersion(r, sales.Choice{ActivityID: id.ActivityID, SKUs: []string{id.SKUID}, Version: &id.Version, Bucket: selected.Bucket})
	}
	return id, c.changeScopes(r, pgstore.ScopeFilter{Selection: selected}, r.PostFormValue("action"))
}

// pauseVersion pauses the buckets that can be reached, and fails if there are others.
func (c *Console) pauseVersion(r *http.Request, choice sales.Choice) error {
	chosen, err := c.manager().Choose(r.Context(), choice)
	if err != nil {
		return err
	}
	if chosen, err = c.manager().PlanChange(r.Context(), chosen, lua.StatePaused, true); err != nil {
		return err
	}
	return cmp.Or(c.applyToScopes(r, chosen.Scopes(), "pause"), notAll(chosen))
}

// changeActivity holds all scopes of an activity, or lets go of them.
func (c *Console) changeActivity(w http.ResponseWriter, r *http.Request) error {
	if err := c.holdActivity(r); err != nil {
		return err
	}
	return c.seeOther(w, r, "/", r.PostFormValue("action"))
}

func (c *Console) holdActivity(r *http.Request) error {
	action := r.PostFormValue("action")
	if action != "hold" && action != "unhold" {
		return failedWith(http.StatusBadRequest, "%q is not an action on an activity: hold or unhold", action)
	}
	return c.changeScopes(r, pgstore.ScopeFilter{Selection: reservation.Selection{ActivityID: r.PathValue("activity")}, Live: true}, action)
}

// changeScopes does what `reconciler scope` does under the same name.
func (c *Console) changeScopes(r *http.Request, filter pgstore.ScopeFilter, action string) error {
	registered, err := c.Daemon.Postgres.Registry.Scopes(r.Context(), filter)
	if err != nil {
		return err
	}
	if len(registered) == 0 {
		return failedWith(http.StatusNotFound, "no such scope is registered")
	}
	return c.applyToScopes(r, pgstore.ScopesOf(registered), action)
}

func (c *Console) applyToScopes(r *http.Request, scopes []reservation.Scope, action string) error {
	ctx, actor := r.Context(), actorOf(r)
	reason, err := reasonOf(r)
	if err != nil {
		return err
	}
	switch action {
	case "hold":
		return c.Daemon.Postgres.Registry.HoldScopes(ctx, scopes, actor, reason)
	case "unhold":
		return c.Daemon.Postgres.Registry.UnholdScopes(ctx, scopes, actor, reason)
	}
	target, known := stateAfter[action]
	if !known {
		return failedWith(http.StatusBadRequest, "%q is not an action on a scope: hold, unhold, pause, resume or close", action)
	}
	manager := c.manager()
	if target == lua.StateClosed {
		_, err := manager.Close(ctx, scopes, actor, reason) // the page shows which are lost
		return err
	}
	return manager.Change(ctx, c.changeable(ctx, scopes, target), target, actor, reason)
}

// changeable leaves out buckets that are closed, not yet open, or lost and not to be paused, so that they do not block the others. If none
// is left it returns all, and the change then explains its refusal.
func (c *Console) changeable(ctx context.Context, scopes []reservation.Scope, target lua.State) []reservation.Scope {
	var some []reservation.Scope
	for i, s := range c.Daemon.Redis.Snapshots(ctx, scopes) {
		if s.Err == nil && (s.State == lua.StateClosed || s.State == "" && !c.changeableWhileLost(ctx, scopes[i], target) || s.State == lua.StatePrepared && target == lua.StatePaused) {
			continue
		}
		some = append(some, scopes[i])
	}
	if len(some) == 0 {
		return scopes
	}
	return some
}

// changeableWhileLost reports whether the change pauses a bucket that a rebuild would open.
func (c *Console) changeableWhileLost(ctx context.Context, scope reservation.Scope, target lua.State) bool {
	if target != lua.StatePaused {
		return false
	}
	b, err := c.Daemon.Postgres.Registry.Scope(ctx, scope)
	return err != nil || b.State == reservation.ScopeActive || b.State == reservation.ScopePaused // the change reports an error
}

// readVersion reads the live numbers of the version that the path names.
func (c *Console) readVersion(r *http.Request) (*versionRow, error) {
	id, err := versionOf(r)
	if err != nil {
		return nil, err
	}
	scopes, err := c.Daemon.Postgres.Registry.Scopes(r.Context(), pgstore.ScopeFilter{Selection: id.Selection()})
	if err != nil {
		return nil, err
	}
	if len(scopes) == 0 {
		return nil, fmt.Errorf("version %s: %w", id, pgstore.ErrNotFound)
	}
	rows, _ := c.readSales(r.Context(), inspect.Sources{Scopes: scopes}, nil)
	return rows[0], nil
}
