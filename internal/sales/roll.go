package sales

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/fencer/earlyrecovery"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// Roll describes an activity's next version. Fields that are not set keep their old values.
type Roll struct {
	ActivityID string
	To         int64    // the new version; 0: the one after the newest, or the one that was begun
	Starts     *Instant // nil: now
	Ends       *Instant
	LongerBy   time.Duration // moves each SKU's own end; not together with Ends
	Retention  time.Duration // after the end
	TimesOf    []string      // the SKUs that get these times; none: all
	Buckets    int64         // 0: as many as before; fewer where each would get less than MinPerBucket units
	Prepare    bool          // stop when everything is PREPARED
	// Reopen names SKUs that go on although an operator paused or closed their sale, or
	// although it has ended.
	Reopen []string
	// LeaveLost gives up the units of buckets that Redis has lost since the roll began.
	LeaveLost bool

	// Wait bounds all waits for reservations. 0 means three minutes for a pause or a stalled consumer, and no bound for
	// other waits while the sale goes on.
	Wait time.Duration
	// Reconcile paces the deep reconciliations.
	Reconcile config.Reconcile
	// Guarded makes and finishes stock adjustments over stores that refuse changes in mode observe. nil: the rolling manager does.
	Guarded *Manager
	// Messages tells silent reservations from those in the consumer's backlog. If it is nil, the roll waits for both.
	Messages earlyrecovery.Messages
	// Waiting is told at each poll what the roll waits for; it may be nil.
	Waiting func(texts.Text)
	// Note receives warnings; it may be nil.
	Note func(text string)

	actor       string            // set by [Manager.Roll]
	noted       map[string]bool   // the warnings so far, which later attempts do not repeat
	waited      bool              // an earlier attempt has waited for stragglers
	outOfTime   bool              // those waits have left too little of Wait for a pause
	answersLate bool              // the last stragglers were answered after all, so a pause will drain the next ones
	stalledAt   *consumerPosition // where the consumer stood when it last made the roll resume the sale
	usualPause  time.Duration     // 0: [usualPause]
}

// RolledSKU is what became of one SKU.
type RolledSKU struct {
	SKUID   string
	From    int64
	To      int64
	Sold    int64 // the old version's active orders
	Left    int64 // units that the new version offers
	Buckets int64 // of the new version
	Open    bool  // false: it is prepared, and opened by another call
	// Totals are what the shop must write before that call, if it has a row per version. nil: unknown, or nothing to write.
	Totals *ledger.Totals
}

// ErrUndecided means that reservations of the old version were not decided in time. Rolling again goes on from there.
var ErrUndecided = errors.New("reservations of the old version are still undecided")

// Roll ends the current version of every SKU of an activity, and begins a new one with the units
// that are left. After a crash, running it again continues it.
//
// All checks come first, so a refused roll leaves the sale as it was. The old version is paused, and closed once its
// remaining units are proved. The new one opens in the same call, unless the shop must first give it a stock row.
func (m *Manager) Roll(ctx context.Context, r Roll, actor, reason string) ([]RolledSKU, error) {
	r.actor = actor
	r.noted = map[string]bool{}
	deadline := time.Now().Add(r.Wait)
	neededForPause := min(shortestPause, r.Wait/2)
	for waits := 0; ; waits++ {
		rolled, err := m.attemptRoll(ctx, &r, actor, reason)
		stragglers, mustWait := errors.AsType[*stragglersError](err)
		if !mustWait {
			return rolled, err
		}
		if waits > 0 {
			r.notef("%s", texts.Say("roll.waits_again"))
		}
		// The wait holds no lock: it can take minutes, in which stock and times must stay adjustable.
		wait := r.until(deadline)
		if stragglers.stalledAt != nil {
			r.stalledAt, wait.Wait = stragglers.stalledAt, cmp.Or(wait.Wait, r.pauseLimits().longest)
		}
		expired, err := m.awaitStragglers(ctx, wait, stragglers)
		if err != nil {
			return nil, err
		}
		r = r.until(deadline)
		r.outOfTime = r.Wait < neededForPause
		r.answersLate = r.waited && !expired // the first wait also covers buyers who had their answer already
		r.waited = true
	}
}

// until shortens [Roll].Wait, if it is set, to the time that is left.
func (r Roll) until(deadline time.Time) Roll {
	if r.Wait > 0 {
		r.Wait = max(time.Until(deadline), time.Nanosecond)
	}
	return r
}

// attemptRoll sets r.To, so that a later attempt does not roll once more after somebody else's roll.
func (m *Manager) attemptRoll(ctx context.Context, r *Roll, actor, reason string) ([]RolledSKU, error) {
	unlock, err := m.lockRoll(ctx, r.ActivityID) // first, so that another roll cannot change what is read next
	if err != nil {
		return nil, err
	}
	defer unlock()
	if err := m.authority.Verify(ctx); err != nil {
		return nil, err
	}
	plan, err := m.readPlan(ctx, r)
	if err != nil {
		return nil, err
	}
	if err := m.yieldToStragglers(ctx, *r, plan.old); err != nil {
		return nil, err
	}
	return m.rollAsPlanned(ctx, *r, plan, actor, reason)
}

func (m *Manager) lockRoll(ctx context.Context, activityID string) (unlock func(), _ error) {
	if err := reservation.ValidateSaleID(activityID); err != nil { // to the registry an empty one is every activity
		return nil, fmt.Errorf("activity: %w", err)
	}
	return m.postgres.LockRoll(ctx, activityID)
}

func (m *Manager) rollAsPlanned(ctx context.Context, r Roll, plan rollPlan, actor, reason string) ([]RolledSKU, error) {
	old := plan.old
	steps := make([]pgstore.RollStep, len(old))
	for i, v := range old {
		steps[i] = pgstore.RollStep{
			VersionID: v.last.VersionID, To: r.To, Flags: r.flags(),
			Registration: func(quota int64) (reservation.Version, []reservation.Bucket) {
				return r.successor(v.last, quota).registration()
			},
		}
	}
	if err := m.abandonLost(ctx, old, plan.present, actor, reason); err != nil {
		return nil, err
	}
	// Most of this work is done here, while the old versions still sell.
	if err := m.placeOrders(ctx, r.after(old)); err != nil {
		return nil, err
	}
	if err := m.compareWhileSelling(ctx, r, old); err != nil {
		return nil, err
	}
	if err := m.yieldToStragglers(ctx, r, old); err != nil { // the reconciliation may have taken minutes
		return nil, err
	}
	if err := m.refuseHopelessPause(ctx, r, old); err != nil {
		return nil, err
	}
	if err := m.noteSuccessors(ctx, r, old, steps, actor); err != nil {
		return nil, err
	}
	c := closing{Manager: m, roll: r, actor: actor, reason: reason, pausesBefore: plan.pauses}
	if err := c.refuseNewPause(ctx, old); err != nil {
		return nil, err
	}
	rolled, err := c.moveQuotas(ctx, old, steps)
	if err != nil {
		return nil, c.withWayOut(ctx, err)
	}
	prepared := plan.versionsBySKU(r.To)
	for i, v := range old {
		r.noteSurprises(v, rolled[i].Left, prepared[v.last.SKUID])
	}

	begun, err := m.begin(ctx, r, plan, rolled)
	if err != nil {
		return nil, fmt.Errorf("%w\nNothing sells until you finish the roll: `%s`", err, texts.RollCommand(r.ActivityID, r.To, ""))
	}

	m.resolveOfferTasks(ctx, r, old)
	if begun[0].Open {
		m.postgres.Jobs.RequestFollowUp(ctx, actor)
	}

	return begun, nil
}

// noteSuccessors ends the stock adjustments of the old versions, and keeps new ones from beginning.
func (m *Manager) noteSuccessors(ctx context.Context, r Roll, old []ending, steps []pgstore.RollStep, actor string) error {
	before, err := m.readBooks(ctx, idsOfEndings(old)...)
	if err != nil {
		return err
	}
	books := make([]transfer.Books, len(old))
	err = m.eachSKU(old, func(i int, v ending) (err error) { // all of them first, so that a refusal here cancels nothing
		if books[i], err = m.driveAdjustments(ctx, r, before[v.last.VersionID]); err != nil {
			return fmt.Errorf("SKU %s: %w", v.last.SKUID, err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	for i, v := range old {
		if err := m.cancelAdjustments(ctx, r, books[i], actor); err != nil {
			return fmt.Errorf("SKU %s: %w", v.last.SKUID, err)
		}
	}
	return m.postgres.Registry.BeginRoll(ctx, steps)
}

// eachSKU works on several SKUs concurrently, because buyers wait for a roll's round trips.
func (m *Manager) eachSKU(versions []ending, do func(i int, v ending) error) error {
	return worker.Each(len(versions), m.postgres.Concurrency(), func(i int) error { return do(i, versions[i]) })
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
	text := fmt.Sprintf(format, args...)
	if r.Note != nil && !r.noted[text] {
		r.Note(text)
	}
	if r.noted != nil {
		r.noted[text] = true
	}
}

// abandonLost closes the buckets that [Roll].LeaveLost has left out. Until then they make every reconciliation incomplete.
func (m *Manager) abandonLost(ctx context.Context, versions []ending, present [][]reservation.Scope, actor, reason string) error {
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

// moveQuotas closes the old versions, and registers the new ones with what is proved to be left of them.
func (c closing) moveQuotas(ctx context.Context, old []ending, steps []pgstore.RollStep) ([]RolledSKU, error) {
	proved, err := c.proveAndClose(ctx, old)
	if err != nil {
		return nil, err
	}

	for i, v := range old {
		steps[i].Closed = proved[i].Version
		steps[i].Quota = proved[i].nextQuota()

		if behind := proved[i].available - steps[i].Quota; behind > 0 && !v.moved {
			c.roll.notef("SKU %s: %d available units of version %d are not moved, because a withdrawal, a transfer or orders still waited for them, or its stock is damaged",
				v.last.SKUID, behind, v.last.Version)
		}
	}

	quotas, err := c.postgres.Registry.RegisterSuccessors(ctx, steps, c.actor, c.reason)
	if err != nil {
		return nil, err
	}
	orders, err := c.postgres.CountOrders(ctx, idsOfEndings(old))
	if err != nil {
		return nil, err
	}

	rolled := make([]RolledSKU, len(old))
	for i, v := range old {
		rolled[i] = RolledSKU{SKUID: v.last.SKUID, From: v.last.Version, To: c.roll.To, Left: quotas[i]}
		for _, n := range orders[i] {
			rolled[i].Sold += n.Active + n.Unknown
		}
	}
	return rolled, nil
}

// begin creates the new versions as they are registered. Unless the roll stops there, it opens them and makes them current.
func (m *Manager) begin(ctx context.Context, r Roll, plan rollPlan, rolled []RolledSKU) ([]RolledSKU, error) {
	ids := r.after(plan.old)
	registered, err := m.bucketsOf(ctx, ids)
	if err != nil {
		return nil, err
	}
	rows, err := m.readRollRows(ctx, r, plan.old)
	if err != nil {
		return nil, err
	}

	stops := r.Prepare || rows.awaitShop(plan.hasPrepared(r.To))
	var last reservation.Version
	for i := range rolled {
		next := registered[i][0].Version()
		if next.EndsAt.After(last.EndsAt) {
			last = next
		}

		rolled[i].Buckets = next.Buckets
		rolled[i].Open = !stops
		rows.skus[i].describe(r, &rolled[i], rows.reference)
	}

	if err := m.provision(ctx, ids...); err != nil || stops {
		return rolled, err
	}
	if err := m.activate(ctx, r.actor, ids...); err != nil {
		return nil, err
	}

	if err := m.followBeforeOpening(ctx, r, registered, rolled); err != nil {
		return nil, err
	}

	return rolled, m.setCurrent(ctx, last)
}

// followBeforeOpening applies the stock rule to the new versions that gateways have not been sent to yet.
func (m *Manager) followBeforeOpening(ctx context.Context, r Roll, next [][]pgstore.RegisteredScope, rolled []RolledSKU) error {
	unopened := slices.DeleteFunc(slices.Concat(next...), func(b pgstore.RegisteredScope) bool { return !b.CurrentSince.IsZero() })
	versions := versionIDs(pgstore.ScopesOf(unopened))
	if err := m.withholdAgain(ctx, r, versions); err != nil {
		return err
	}

	followed, warnings := cmp.Or(r.Guarded, m).FollowAtOnce(ctx, versions, r.actor)
	for _, warning := range warnings {
		r.notef("%s", warning)
	}

	for i, sku := range rolled {
		if units := followed[next[i][0].Scope.VersionID()].Withheld; units > 0 {
			rolled[i].Left = max(sku.Left-units, 0)
			r.notef("%s", texts.Say("roll.shortage", "sku", sku.SKUID, "version", sku.To, "left", rolled[i].Left, "unsold", sku.Left))
		}
	}

	return nil
}

// resolveOfferTasks ends the tasks about what the rolled versions offer. If that fails, the next reconciliation does it.
func (m *Manager) resolveOfferTasks(ctx context.Context, r Roll, old []ending) {
	evaluation, err := m.postgres.Tasks.Evaluate(ctx, taskkind.Reconciliation)
	if err != nil {
		return
	}

	rolled := setOf(idsOfEndings(old))
	_, _ = evaluation.Report(ctx, pgstore.Findings{
		Covers: func(t pgstore.Task) bool {
			scope, err := reservation.ParseTag(t.Scope)
			return err == nil && t.Kind == reconcile.CheckOffersTooMany && rolled[scope.VersionID()]
		},
		Reason: fmt.Sprintf("the sale was rolled to version %d", r.To),
	})
}
