package sales

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// Create makes the version, or completes one that was begun with the same
// values. Values that differ are a [*pgstore.VersionDiffersError]; keys of a
// confirmed bucket that are missing, a [*ConfigMissingError].
func (m *Manager) Create(ctx context.Context, spec Spec, actor string) error {
	return m.CreateAll(ctx, []Spec{spec}, actor, nil)
}

// CreateAll creates several versions, or completes them. It validates all before it creates any.
// An activity's current version is raised only once all its SKUs are open. One activity that fails
// does not hold up the others. done, if not nil, is called for each open version.
func (m *Manager) CreateAll(ctx context.Context, specs []Spec, actor string, done func(Spec)) error {
	if err := validateAll(specs); err != nil {
		return err
	}
	var errs []error
	for _, group := range byActivity(specs) {
		if err := m.createActivity(ctx, group, actor, done); err != nil {
			errs = append(errs, fmt.Errorf("activity %s: %w", group[0].ActivityID, err))
		}
	}
	return errors.Join(errs...)
}

func validateAll(specs []Spec) error {
	var errs []error
	seen := map[string]bool{}
	for _, s := range specs {
		if err := s.Validate(); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", s, err))
		}
		if seen[s.String()] {
			errs = append(errs, fmt.Errorf("%s: is described twice", s))
		}
		seen[s.String()] = true
	}
	return errors.Join(errs...)
}

// byActivity groups the descriptions, in the order in which activities appear.
func byActivity(specs []Spec) [][]Spec {
	var groups [][]Spec
	for _, s := range specs {
		i := slices.IndexFunc(groups, func(g []Spec) bool { return g[0].ActivityID == s.ActivityID })
		if i < 0 {
			groups = append(groups, nil)
			i = len(groups) - 1
		}
		groups[i] = append(groups[i], s)
	}
	return groups
}

func (m *Manager) createActivity(ctx context.Context, specs []Spec, actor string, done func(Spec)) error {
	current := reservation.Version{VersionID: reservation.VersionID{Version: -1}}
	for _, spec := range specs {
		version, buckets, err := m.describe(ctx, spec)
		if err != nil {
			return err
		}
		if err := m.Registry.RegisterVersion(ctx, version, buckets, actor); err != nil {
			return err
		}
		if err := m.Registry.CreateReferenceStock(ctx, version); err != nil {
			return err
		}
		if err := m.provision(ctx, spec.ID()); err != nil {
			return err
		}
		if err := m.activate(ctx, spec.ID(), actor); err != nil {
			return err
		}
		if done != nil {
			done(spec)
		}
		if version.Version > current.Version || version.Version == current.Version && version.EndsAt.After(current.EndsAt) {
			current = version
		}
	}
	return m.setCurrent(ctx, current)
}

// describe returns what to register. Relative times of a version that was begun stay as they are.
func (m *Manager) describe(ctx context.Context, spec Spec) (reservation.Version, []reservation.Bucket, error) {
	if spec.StartsRelative || spec.EndsRelative {
		begun, err := m.registered(ctx, spec.ID())
		if err != nil {
			return reservation.Version{}, nil, err
		}
		if len(begun) > 0 && spec.StartsRelative {
			spec.StartsAt = begun[0].StartsAt
		}
		if len(begun) > 0 && spec.EndsRelative {
			spec.EndsAt = begun[0].EndsAt
		}
	}
	version, buckets := spec.registration()
	return version, buckets, nil
}

func (s Spec) registration() (reservation.Version, []reservation.Bucket) {
	version := reservation.Version{
		VersionID: s.ID(), Total: s.Total, Buckets: s.Buckets,
		StartsAt: s.StartsAt.Truncate(time.Millisecond), EndsAt: s.EndsAt.Truncate(time.Millisecond),
		RetentionUntil: s.EndsAt.Add(s.Retention).Truncate(time.Millisecond),
	}
	var buckets []reservation.Bucket
	for i, units := range reservation.Allocation(s.Total, s.Buckets) {
		buckets = append(buckets, reservation.Bucket{ID: int64(i), Initial: units, State: reservation.ScopePrepared})
	}
	return version, buckets
}

// ConfigMissingError means that Redis has lost meta or stock of confirmed scopes.
type ConfigMissingError struct{ Scopes []reservation.Scope }

func (e *ConfigMissingError) Error() string {
	return fmt.Sprintf("config_missing: Redis has lost meta or stock of %v, which were confirmed before; they are never refilled: see `reconciler reconcile`", e.Scopes)
}

// provision writes meta and stock of the buckets that were never confirmed,
// and confirms them.
func (m *Manager) provision(ctx context.Context, version reservation.VersionID) error {
	registered, err := m.registered(ctx, version)
	if err != nil {
		return err
	}
	batch := m.Redis.Writer().Batch()
	results := map[reservation.Scope]*lua.Result[lua.ProvisionReply]{}
	var confirmed, fresh []reservation.Scope
	for _, r := range registered {
		if !r.ConfirmedAt.IsZero() {
			confirmed = append(confirmed, r.Scope)
			continue
		}
		fresh = append(fresh, r.Scope)
		results[r.Scope] = batch.Provision(r.Scope, lua.ProvisionArgs{
			State: lua.StatePrepared, StartsAtMS: r.StartsAt.UnixMilli(), EndsAtMS: r.EndsAt.UnixMilli(),
			RetentionUntilMS: r.RetentionUntil.UnixMilli(), SchemaVersion: schemaVersion, Initial: r.Initial,
		})
	}
	if err := m.stillThere(ctx, confirmed); err != nil || len(fresh) == 0 {
		return err
	}
	if err := batch.Run(ctx); err != nil {
		return err
	}
	var errs []error
	for _, scope := range fresh {
		reply, err := results[scope].Get()
		if err == nil && reply.Code != lua.ProvisionCreated && reply.Code != lua.ProvisionSame {
			err = fmt.Errorf("provision %s: Redis says %s: something else created keys of this scope; use a new version, or `reconciler scope import`", scope, reply.Code)
		}
		errs = append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return m.Registry.ConfirmScopes(ctx, fresh)
}

func (m *Manager) registered(ctx context.Context, v reservation.VersionID) ([]pgstore.RegisteredScope, error) {
	return m.Registry.Scopes(ctx, pgstore.ScopeFilter{Selection: v.Selection()})
}

// stillThere checks that Redis holds scopes that were confirmed.
func (m *Manager) stillThere(ctx context.Context, scopes []reservation.Scope) error {
	var lost []reservation.Scope
	for i, s := range m.Redis.Snapshots(ctx, scopes) {
		switch {
		case s.Err != nil:
			return s.Err
		case s.State == "" || s.Initial == lua.Missing:
			lost = append(lost, scopes[i])
		}
	}
	if len(lost) > 0 {
		return &ConfigMissingError{lost}
	}
	return nil
}

// activate opens the PREPARED buckets, unless a person has stopped their sale. It updates the
// registry only where that says PREPARED. Any other difference means that Redis went back, and
// must stay visible as state_regressed.
func (m *Manager) activate(ctx context.Context, version reservation.VersionID, actor string) error {
	registered, err := m.registered(ctx, version)
	if err != nil {
		return err
	}
	scopes := pgstore.ScopesOf(registered)
	var prepared []reservation.Scope
	states := map[lua.State][]reservation.Scope{} // to be noted
	for i, s := range m.Redis.Snapshots(ctx, scopes) {
		if s.Err != nil {
			return s.Err
		}
		fresh := registered[i].State == reservation.ScopePrepared
		if s.State == lua.StatePrepared && (fresh || registered[i].State == reservation.ScopeActive) {
			prepared = append(prepared, scopes[i])
			s.State = lua.StateActive
		}
		if fresh {
			states[s.State] = append(states[s.State], scopes[i])
		}
	}
	if len(prepared) > 0 {
		if err := m.placeOrders(ctx, version); err != nil {
			return err
		}
	}
	if err := m.setState(ctx, prepared, lua.StatePrepared, lua.StateActive); err != nil {
		return err
	}
	for state, group := range states {
		if err := m.Registry.SetScopeState(ctx, group, string(state), actor, "created"); err != nil {
			return err
		}
	}
	return nil
}

// placeOrders writes the version into the claims of a SKU's orders before the next version opens.
// Afterwards only Redis could tell which version an order belongs to.
func (m *Manager) placeOrders(ctx context.Context, next reservation.VersionID) error {
	all, err := m.Registry.Scopes(ctx, pgstore.ScopeFilter{Selection: reservation.Selection{ActivityID: next.ActivityID, SKUID: next.SKUID}})
	if err != nil || !slices.ContainsFunc(all, func(s pgstore.RegisteredScope) bool { return s.Scope.Version != next.Version }) {
		return err
	}
	r := &reconcile.Reconciler{Registry: m.Registry, Stocks: m.Redis, Orders: m.Registry, Members: m.Redis}
	return r.PlaceOrders(ctx, m.Registry, next.ActivityID, next.SKUID)
}
