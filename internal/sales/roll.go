package sales

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// Roll describes an activity's next version. Fields that are not set keep their old values.
type Roll struct {
	ActivityID string
	To         int64    // the new version; 0: the one after the newest, or the one that was begun
	Starts     *Instant // nil: now
	Ends       *Instant
	Retention  time.Duration // after the end
	TimesOf    []string      // the SKUs that get these times; none: all
	Buckets    int64         // 0: as many as before; fewer where each would get less than MinPerBucket units
	Prepare    bool          // stop when everything is PREPARED
	// Reopen names SKUs that go on although a person paused or closed their sale, or
	// although it has ended.
	Reopen []string
	// LeaveLost gives up the units of buckets that Redis has lost since the roll began.
	LeaveLost bool
	// OldCapped asserts that the adopter's old stock row is capped, where no view shows it.
	OldCapped bool

	// Wait bounds the wait for undecided reservations, with an adopter's stock table; 0: no bound.
	Wait time.Duration
	// Reconcile paces the deep reconciliations that an adopter's stock table requires.
	Reconcile config.Reconcile
	// Permit returns an error if no supply may be finished now, as in mode observe. It may be nil.
	Permit func(context.Context) error
	// Undecided is told how many reservations are waited for; it may be nil.
	Undecided func(left int64)
	// Note receives warnings; it may be nil.
	Note func(text string)

	actor string // set by [Manager.Roll]
}

// RolledSKU is what became of one SKU.
type RolledSKU struct {
	SKUID   string
	From    int64
	To      int64
	Sold    int64 // units of the old version that stay sold
	Left    int64 // units of the new version
	Buckets int64 // of the new version
	Open    bool  // false: it is prepared, and opened by another call
}

// ErrUndecided means that reservations of the old version were not decided in
// time. Nothing is undone: the old version stays paused, and rolling again goes
// on from there.
var ErrUndecided = errors.New("reservations of the old version are still undecided")

// Roll ends the current version of every SKU of an activity, and begins a new one with the units
// that are left. After a crash, running it again continues it.
//
// All checks come first, so a refused roll leaves the sale as it was. With the reference stock
// table, Redis is closed and one transaction caps the old row at what was sold. We cannot cap an
// adopter's table. There the old version is paused, and closed once its remaining units are
// proved.
func (m *Manager) Roll(ctx context.Context, r Roll, actor, reason string) ([]RolledSKU, error) {
	r.actor = actor
	if err := reservation.ValidateSaleID(r.ActivityID); err != nil { // to the registry an empty one is every activity
		return nil, fmt.Errorf("activity: %w", err)
	}
	// Lock first, so that another roll cannot change what is read next.
	unlock, err := m.Postgres.LockRoll(ctx, r.ActivityID)
	if err != nil {
		return nil, err
	}
	defer unlock()
	registered, err := m.Postgres.Registry.RecentScopes(ctx, r.ActivityID, time.Now())
	if err != nil {
		return nil, err
	}
	if r.To, err = m.nextVersion(ctx, r, registered); err != nil {
		return nil, err
	}
	old, err := r.ending(registered)
	if err != nil {
		return nil, err
	}
	present, left, err := m.presentBuckets(ctx, r, old)
	if err != nil {
		return nil, err
	}
	steps := make([]pgstore.RollStep, len(old))
	for i, v := range old {
		if err := r.mayEnd(v, left[i]); err != nil {
			return nil, fmt.Errorf("SKU %s: %w", v.last.SKUID, err)
		}
		steps[i] = pgstore.RollStep{
			VersionID: v.last.VersionID, To: r.To, Flags: r.flags(),
			Registration: func(left int64) (reservation.Version, []reservation.Bucket) {
				return r.successor(v.last, left).registration()
			},
		}
	}
	if err := m.giveUpLost(ctx, old, present, actor, reason); err != nil {
		return nil, err
	}
	// Most of this work is done here, while the old versions still sell.
	if err := m.placeOrders(ctx, r.after(old)); err != nil {
		return nil, err
	}
	if err := m.compareWhileSelling(ctx, r, old); err != nil {
		return nil, err
	}
	if err := m.noteSuccessors(ctx, r, old, steps, actor); err != nil {
		return nil, err
	}
	rolled, err := m.moveStock(ctx, r, old, steps, actor, reason)
	if err != nil {
		return nil, err
	}
	if r.Prepare, err = m.mustPrepare(ctx, r, registered, old); err != nil {
		return nil, err
	}
	return m.begin(ctx, r, old, rolled, actor)
}

// PlannedSKU is what a roll would do with one SKU.
type PlannedSKU struct {
	From    int64
	Next    Spec // its Total is what Redis has available now
	Selling bool // the old version still sells, or is only paused
}

// PlanRoll makes those checks of [Manager.Roll] that need no lock and no comparison. It changes nothing.
func (m *Manager) PlanRoll(ctx context.Context, r Roll) ([]PlannedSKU, error) {
	registered, err := m.Postgres.Registry.RecentScopes(ctx, r.ActivityID, time.Now())
	if err != nil {
		return nil, err
	}
	if r.To, err = m.nextVersion(ctx, r, registered); err != nil {
		return nil, err
	}
	old, err := r.ending(registered)
	if err != nil {
		return nil, err
	}
	_, left, err := m.presentBuckets(ctx, r, old)
	if err != nil {
		return nil, err
	}
	planned := make([]PlannedSKU, len(old))
	for i, v := range old {
		next := r.successor(v.last, left[i])
		if err := next.Validate(); err != nil && !v.moved {
			return nil, fmt.Errorf("SKU %s: %w", v.last.SKUID, err)
		}
		planned[i] = PlannedSKU{v.last.Version, next, notAllClosed(v.buckets) && v.last.EndsAt.After(time.Now())}
	}
	return planned, nil
}

// noteSuccessors ends the supplies of the old versions, and keeps new ones from beginning.
func (m *Manager) noteSuccessors(ctx context.Context, r Roll, old []ending, steps []pgstore.RollStep, actor string) error {
	books := make([]transfer.Books, len(old))
	for i, v := range old { // all of them first, so that a refusal here cancels nothing
		var err error
		if books[i], err = m.driveSupplies(ctx, r, v.last.VersionID); err != nil {
			return fmt.Errorf("SKU %s: %w", v.last.SKUID, err)
		}
	}
	for i, v := range old {
		if err := m.cancelSupplies(ctx, r, books[i], actor); err != nil {
			return fmt.Errorf("SKU %s: %w", v.last.SKUID, err)
		}
	}
	return m.Postgres.Registry.BeginRoll(ctx, steps)
}

// after names the versions that follow the old ones.
func (r Roll) after(old []ending) []reservation.VersionID {
	next := make([]reservation.VersionID, len(old))
	for i, v := range old {
		next[i] = reservation.VersionID{ActivityID: r.ActivityID, SKUID: v.last.SKUID, Version: r.To}
	}
	return next
}

func (r Roll) notef(format string, args ...any) {
	if r.Note != nil {
		r.Note(fmt.Sprintf(format, args...))
	}
}

// mustPrepare reports whether the new version must stay closed. With an adopter's stock table, a
// late message could still make an order of the old version. So only a second call opens the new
// one, and only once the old row is capped.
func (m *Manager) mustPrepare(ctx context.Context, r Roll, before []pgstore.RegisteredScope, old []ending) (bool, error) {
	ours, err := m.Postgres.HasReferenceStock(ctx)
	if err != nil || ours || r.Prepare {
		return r.Prepare, err
	}
	if !slices.ContainsFunc(before, func(s pgstore.RegisteredScope) bool { return s.Scope.Version == r.To }) {
		return true, nil
	}
	for _, v := range old {
		capped, known, err := m.Postgres.StockCapped(ctx, v.last.VersionID)
		switch {
		case err != nil:
			return true, err
		case known && !capped, !known && !r.OldCapped:
			return true, fmt.Errorf("%w: SKU %s, version %d", ErrNotCapped, v.last.SKUID, v.last.Version)
		}
	}
	return false, nil
}

// ErrNotCapped means that an adopter's stock table could still sell units of the
// old version, which the new one has now.
var ErrNotCapped = errors.New("the old version's row in your stock table may still sell: set its total to what is sold, in the transaction that gives the new version its row; " +
	"then open it, with --old-stock-capped where no view seckill.stock_evidence tells")

// nextVersion is the version to roll to: the one that was begun, or the one after
// the newest.
func (m *Manager) nextVersion(ctx context.Context, r Roll, registered []pgstore.RegisteredScope) (int64, error) {
	if len(registered) == 0 {
		return 0, fmt.Errorf("activity %s has no registered scope", r.ActivityID)
	}
	newest := slices.MaxFunc(registered, func(a, b pgstore.RegisteredScope) int { return int(a.Scope.Version - b.Scope.Version) }).Scope.Version
	current, known, err := m.Redis.CurrentVersion(ctx, r.ActivityID)
	if err != nil {
		return 0, err
	}
	if known && current > newest {
		return 0, fmt.Errorf("version %d of activity %s is on sale in Redis and not registered: `reconciler scope import` it first", current, r.ActivityID)
	}
	if r.To != 0 {
		return r.To, nil
	}
	moved := map[string]bool{} // SKUs whose units a roll has brought to the newest version
	for _, s := range registered {
		if s.Successor > newest {
			return s.Successor, nil
		}
		moved[s.Scope.SKUID] = moved[s.Scope.SKUID] || s.Successor == newest && s.Moved
	}
	if slices.ContainsFunc(registered, func(s pgstore.RegisteredScope) bool {
		return s.Scope.Version == newest && moved[s.Scope.SKUID] &&
			(s.State == reservation.ScopePrepared || s.State == reservation.ScopeActive && s.CurrentSince.IsZero())
	}) {
		return newest, nil // that roll has not come to its end
	}
	return newest + 1, nil
}

// ending is a version that a roll ends.
type ending struct {
	last    reservation.Version
	buckets []pgstore.RegisteredScope
	begun   bool // a roll has noted it, and may have paused or closed it
	moved   bool // its successor has the units
}

// lastVersions returns each SKU's last version before the new one.
func lastVersions(registered []pgstore.RegisteredScope, to int64) map[string]*ending {
	last := map[string]*ending{}
	for _, s := range registered { // older versions first
		if s.Scope.Version >= to {
			continue
		}
		v := last[s.Scope.SKUID]
		if v == nil || v.last.Version != s.Scope.Version {
			v = &ending{last: s.Version(), begun: s.Successor != 0, moved: s.Successor == to && s.Moved}
			last[s.Scope.SKUID] = v
		}
		v.buckets = append(v.buckets, s)
	}
	return last
}

// ending returns the versions that the roll ends. It refuses if an older version is still open, or
// if another one has followed.
func (r Roll) ending(registered []pgstore.RegisteredScope) ([]ending, error) {
	last := lastVersions(registered, r.To)
	if len(last) == 0 {
		return nil, fmt.Errorf("no SKU has a version before %d", r.To)
	}
	for _, s := range registered {
		v, of := s.Scope.Version, last[s.Scope.SKUID]
		switch {
		case v > r.To:
			return nil, fmt.Errorf("SKU %s has version %d already, which is newer than %d", s.Scope.SKUID, v, r.To)
		case of == nil: // it began with the new version
		case v == r.To && !of.moved:
			return nil, fmt.Errorf("version %d of SKU %s was not begun by a roll: it has units of its own. Close version %d, or roll to a newer one", v, s.Scope.SKUID, of.last.Version)
		case v < of.last.Version && s.State != reservation.ScopeClosed && s.RetentionUntil.After(time.Now()):
			return nil, fmt.Errorf("version %d of SKU %s is %s beside version %d: close it first, its units are not moved", v, s.Scope.SKUID, s.State, of.last.Version)
		}
	}
	return r.continuing(last)
}

// continuing leaves out SKUs whose sale a person stopped, so that a roll meant for other SKUs does
// not reopen them.
func (r Roll) continuing(last map[string]*ending) ([]ending, error) {
	for flag, skus := range map[string][]string{"reopen": r.Reopen, "sku": r.TimesOf} {
		if i := slices.IndexFunc(skus, func(sku string) bool { return last[sku] == nil }); i >= 0 {
			return nil, fmt.Errorf("%s: activity %s has no SKU %q before version %d", flag, r.ActivityID, skus[i], r.To)
		}
	}
	var versions []ending
	for _, sku := range slices.Sorted(maps.Keys(last)) { // the order in which rows are locked
		v := last[sku]
		var stopped string
		has := func(state string) bool { return slices.ContainsFunc(v.buckets, inState(state)) }
		switch {
		case v.moved || slices.Contains(r.Reopen, sku):
		case !v.last.EndsAt.After(time.Now()):
			stopped = "has ended"
		case has(reservation.ScopeActive), has(reservation.ScopePrepared):
		case v.begun: // the roll paused or closed it
		case has(reservation.ScopePaused):
			return nil, fmt.Errorf("version %d of SKU %s is paused, and the new one would be open: resume or close it first, or say --reopen %s", v.last.Version, sku, sku)
		default:
			stopped = "is closed"
		}
		if stopped != "" {
			r.notef("SKU %s is left out: its version %d %s; --reopen %s sells what is left of it", sku, v.last.Version, stopped, sku)
			continue
		}
		versions = append(versions, *v)
	}
	if len(versions) == 0 {
		return nil, fmt.Errorf("the sale of every SKU of activity %s is closed or has ended: name those that are sold again by --reopen", r.ActivityID)
	}
	return versions, nil
}

// mayEnd looks for obstacles while the old version still sells.
func (r Roll) mayEnd(v ending, left int64) error {
	if v.moved {
		if r.Starts != nil || r.Ends != nil || r.Retention > 0 || r.Buckets > 0 {
			r.notef("SKU %s: version %d was begun before and keeps its times and buckets; roll again for others", v.last.SKUID, r.To)
		}
		return nil
	}
	next := r.successor(v.last, left)
	if err := next.Validate(); err != nil {
		return err
	}
	if next.Buckets < r.Buckets {
		r.notef("%s: %d buckets, not %d: %d units are left, and each gets %d at least", next, next.Buckets, r.Buckets, left, MinPerBucket)
	}
	for _, doubt := range next.warnings(time.Now()) {
		r.notef("%s: %s", next, doubt)
	}
	return nil
}

// presentBuckets returns, for each version, the buckets that Redis still has and their available units.
func (m *Manager) presentBuckets(ctx context.Context, r Roll, versions []ending) (scopes [][]reservation.Scope, left []int64, err error) {
	scopes, left = make([][]reservation.Scope, len(versions)), make([]int64, len(versions))
	snapshots := m.Redis.Snapshots(ctx, scopesOf(versions))
	for i, v := range versions {
		if scopes[i], left[i], err = r.present(v, snapshots[:len(v.buckets)]); err != nil {
			return nil, nil, fmt.Errorf("SKU %s: %w", v.last.SKUID, err)
		}
		snapshots = snapshots[len(v.buckets):]
	}
	return scopes, left, nil
}

// present is [Manager.presentBuckets] for one version. A lost bucket stops the roll until a person gives it up by
// closing it. If the roll has closed it already, that takes LeaveLost.
func (r Roll) present(v ending, snapshots []redisstore.Snapshot) (scopes []reservation.Scope, left int64, err error) {
	closedByRoll := v.begun && !v.moved && !notAllClosed(v.buckets)
	all := pgstore.ScopesOf(v.buckets)
	var lost []reservation.Scope
	for i, s := range snapshots {
		switch {
		case s.Err != nil:
			return nil, 0, s.Err
		case s.Configured():
			scopes, left = append(scopes, all[i]), left+s.Available
		case v.begun && r.LeaveLost:
		case closedByRoll || v.buckets[i].State != reservation.ScopeClosed:
			lost = append(lost, all[i])
		}
	}
	switch {
	case len(lost) > 0 && v.begun:
		return nil, 0, fmt.Errorf("%w; restore Redis, or say --leave-lost to give them up", &ConfigMissingError{lost})
	case len(lost) > 0:
		return nil, 0, fmt.Errorf("%w; `reconciler scope close` gives them up", &ConfigMissingError{lost})
	}
	return scopes, left, nil
}

// giveUpLost closes the buckets that [Roll].LeaveLost has left out. Until then they make every reconciliation incomplete.
func (m *Manager) giveUpLost(ctx context.Context, versions []ending, present [][]reservation.Scope, actor, reason string) error {
	var lost []reservation.Scope
	for i, v := range versions {
		for _, b := range v.buckets {
			if b.State != reservation.ScopeClosed && !slices.Contains(present[i], b.Scope) {
				lost = append(lost, b.Scope)
			}
		}
	}
	_, err := m.closeScopes(ctx, lost, actor, reason)
	return err
}

// successor describes the version after old, of the units that are left.
func (r Roll) successor(old reservation.Version, left int64) Spec {
	s := Spec{
		ActivityID: old.ActivityID, SKUID: old.SKUID, Version: r.To, Total: left, Buckets: r.Buckets,
		StartsAt: time.Now(), EndsAt: old.EndsAt, Retention: old.RetentionUntil.Sub(old.EndsAt),
	}
	if old.StartsAt.After(s.StartsAt) { // a sale that has not begun is not opened early
		s.StartsAt = old.StartsAt
	}
	if len(r.TimesOf) > 0 && !slices.Contains(r.TimesOf, old.SKUID) {
		r.Starts, r.Ends, r.Retention = nil, nil, 0
	}
	if r.Starts != nil {
		s.StartsAt = r.Starts.At
	}
	if r.Ends != nil {
		s.EndsAt = r.Ends.At
	}
	if r.Retention > 0 {
		s.Retention = r.Retention
	}
	if s.Buckets == 0 {
		s.Buckets = old.Buckets
	}
	s.Buckets = min(s.Buckets, max(1, left/MinPerBucket))
	return s
}

// moveStock closes the old versions, and registers the new ones with what is left of them.
func (m *Manager) moveStock(ctx context.Context, r Roll, old []ending, steps []pgstore.RollStep, actor, reason string) ([]pgstore.Rolled, error) {
	ours, err := m.Postgres.HasReferenceStock(ctx)
	if err != nil {
		return nil, err
	}
	c := closing{Manager: m, roll: r, actor: actor, reason: reason}
	if ours {
		if err := c.closeAll(ctx, old); err != nil {
			return nil, err
		}
		return m.Postgres.RollReferenceStock(ctx, steps, actor, reason)
	}
	proved, err := c.proveAndClose(ctx, old)
	if err != nil {
		return nil, err
	}
	rolled := make([]pgstore.Rolled, len(steps))
	for i, step := range steps {
		stock, err := m.Postgres.ShopStock(ctx, step.VersionID)
		if err != nil {
			return nil, err
		}
		available := proved.available(step.SKUID)
		now := min(unitsToMove(available, proved.limits[step.SKUID].owed, stock), proved.limits[step.SKUID].most)
		left, err := m.Postgres.Registry.RegisterSuccessor(ctx, step, now, actor)
		if err != nil {
			return nil, err
		}
		if now < available {
			r.notef("SKU %s: %d available units of version %d are not moved, because a withdrawal or orders still waited for them, or its stock is damaged", step.SKUID, available-now, step.Version)
		}
		if now < left {
			r.notef("SKU %s: version %d was given %d units, and version %d shows only %d as left by now. Give the new row of your stock table no more than the old one had left",
				step.SKUID, step.To, left, step.Version, now)
		}
		rolled[i] = pgstore.Rolled{Sold: stock.Registered - left, Left: left}
	}
	return rolled, nil
}

// begin opens the new versions as they are registered, and makes them current.
func (m *Manager) begin(ctx context.Context, r Roll, old []ending, rolled []pgstore.Rolled, actor string) ([]RolledSKU, error) {
	ids := r.after(old)
	registered, err := m.bucketsOf(ctx, ids)
	if err != nil {
		return nil, err
	}
	out := make([]RolledSKU, len(old))
	var last reservation.Version
	for i, v := range old {
		next := registered[i][0].Version()
		if next.EndsAt.After(last.EndsAt) {
			last = next
		}
		out[i] = RolledSKU{SKUID: v.last.SKUID, From: v.last.Version, To: r.To, Sold: rolled[i].Sold, Left: rolled[i].Left, Buckets: next.Buckets, Open: !r.Prepare}
	}
	if err := m.provision(ctx, ids...); err != nil || r.Prepare {
		return out, err
	}
	if err := m.activate(ctx, actor, ids...); err != nil {
		return nil, err
	}
	return out, m.setCurrent(ctx, last)
}
