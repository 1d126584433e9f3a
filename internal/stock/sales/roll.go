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
	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/internal/worker"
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
	// OldCapped asserts that the adopter's old stock row is capped, where no view shows it.
	OldCapped bool

	// Wait bounds all waits for reservations. 0 means 30 s with shop.stock. With an adopter's stock table it means
	// three minutes for a pause or a stalled consumer, and no bound for other waits while the sale goes on.
	Wait time.Duration
	// Reconcile paces the deep reconciliations that an adopter's stock table requires.
	Reconcile config.Reconcile
	// Guarded makes and finishes stock adjustments over stores that refuse changes in mode observe. nil: the rolling manager does.
	Guarded *Manager
	// Messages tells silent reservations from those in the consumer's backlog. If it is nil, the roll waits for both.
	Messages earlyrecovery.Messages
	// MayDrop is asked whether buyers who are silent, or still queued after the wait, may lose their purchase. nil means yes.
	MayDrop func(buyers int) bool
	// Waiting is told at each poll what the roll waits for; it may be nil.
	Waiting func(texts.Text)
	// Note receives warnings; it may be nil.
	Note func(text string)

	actor       string            // set by [Manager.Roll]
	noted       map[string]bool   // the warnings so far, which later attempts do not repeat
	waited      bool              // an earlier attempt has waited for stragglers
	answersLate bool              // the last stragglers were answered after all, so a pause will drain the next ones
	stalledAt   *consumerPosition // where the consumer stood when it last made the roll resume the sale
	usualPause  time.Duration     // 0: [usualPause]
}

// RolledSKU is what became of one SKU.
type RolledSKU struct {
	SKUID   string
	From    int64
	To      int64
	Sold    int64 // the old version's active orders; in shop.stock, its counter
	Left    int64 // units of the new version
	Buckets int64 // of the new version
	Open    bool  // false: it is prepared, and opened by another call
	// Totals are what the shop must write before that call, if it has a row per version. nil: unknown, or nothing to write.
	Totals *ledger.Totals
	// Doubtful is the free units of the old row that stay off sale, because late payments may have used them.
	Doubtful int64
}

// ErrUndecided means that reservations of the old version were not decided in time. Rolling again goes on from there.
var ErrUndecided = errors.New("reservations of the old version are still undecided")

// Roll ends the current version of every SKU of an activity, and begins a new one with the units
// that are left. After a crash, running it again continues it.
//
// All checks come first, so a refused roll leaves the sale as it was. With the reference stock
// table, the queue drains, Redis is closed and one transaction caps the old row at what was sold. We cannot cap an
// adopter's table. There the old version is paused, and closed once its remaining units are
// proved.
func (m *Manager) Roll(ctx context.Context, r Roll, actor, reason string) ([]RolledSKU, error) {
	r.actor = actor
	r.noted = map[string]bool{}
	deadline := time.Now().Add(r.Wait)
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
			Registration: func(left int64) (reservation.Version, []reservation.Bucket) {
				return r.successor(v.last, left).registration()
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
	if err := m.noteSuccessors(ctx, r, old, steps, actor); err != nil {
		return nil, err
	}
	c := closing{Manager: m, roll: r, actor: actor, reason: reason, pausesBefore: plan.pauses}
	if err := c.refuseNewPause(ctx, old); err != nil {
		return nil, err
	}
	rolled, err := c.moveStock(ctx, old, steps)
	if err != nil {
		return nil, c.withWayOut(ctx, err)
	}
	prepared := plan.versionsBySKU(r.To)
	for i, v := range old {
		r.noteDoubts(v, rolled[i], prepared[v.last.SKUID])
	}
	if r.Prepare, err = m.mustPrepare(ctx, r, plan); err != nil {
		return nil, err
	}
	begun, err := m.begin(ctx, r, old, rolled, actor)
	if err != nil {
		return nil, fmt.Errorf("%w\nNothing sells until you finish the roll: `%s`", err, texts.RollCommand(r.ActivityID, r.To, ""))
	}

	m.resolveOfferTasks(ctx, r, old)
	if !r.Prepare {
		m.postgres.Jobs.RequestFollowUp(ctx, actor)
	}

	return begun, nil
}

// noteSuccessors ends the stock adjustments of the old versions, and keeps new ones from beginning.
func (m *Manager) noteSuccessors(ctx context.Context, r Roll, old []ending, steps []pgstore.RollStep, actor string) error {
	if err := cmp.Or(r.Guarded, m).repayDebts(ctx, old, actor); err != nil {
		r.notef("the units of recent late payments could not be withdrawn before the roll: %v. Afterwards, run `reconciler reconcile` to see whether any stay off sale", err)
	}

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

// mustPrepare reports whether the new version must stay closed. With an adopter's stock table, a
// late message could still make an order of the old version. So only a second call opens the new
// one, and only once the old row is capped.
func (m *Manager) mustPrepare(ctx context.Context, r Roll, before rollPlan) (bool, error) {
	ours, err := m.postgres.HasReferenceStock(ctx)
	if err != nil || ours || r.Prepare {
		return r.Prepare, err
	}
	next := slices.DeleteFunc(slices.Clone(before.registered), func(s pgstore.RegisteredScope) bool { return s.Scope.Version != r.To })
	if len(next) == 0 {
		return true, nil
	}
	err = m.refuseUncapped(ctx, r, before.old)
	// A sold-out row looks capped before the shop has done its part.
	soldOut := !slices.ContainsFunc(next, func(s pgstore.RegisteredScope) bool { return s.Initial > 0 })
	firstStep := errors.Is(err, ErrNotCapped) || err == nil && soldOut && !r.OldCapped
	if firstStep && slices.ContainsFunc(next, func(s pgstore.RegisteredScope) bool { return s.ConfirmedAt.IsZero() }) {
		return true, nil // the first call was interrupted before it could print the units to move
	}
	return false, err
}

func (m *Manager) refuseUncapped(ctx context.Context, r Roll, old []ending) error {
	caps, err := m.postgres.StockCaps(ctx, idsOfEndings(old), r.To)
	if err != nil {
		return err
	}
	for i, v := range old {
		if row := caps[i]; row.Known && !row.Capped || !row.Known && !r.OldCapped {
			return fmt.Errorf("%w: SKU %s, version %d", ErrNotCapped, v.last.SKUID, v.last.Version)
		}
	}
	return nil
}

// ErrNotCapped means that an adopter's stock table could still sell units of the
// old version, which the new one has now.
var ErrNotCapped = errors.New("the old version's row in your stock table may still sell: set its total to what is sold, in the transaction that gives the new version its row; " +
	"then open it, with --old-stock-capped if seckill.stock_evidence is missing or shows no row for the old version. " +
	"If one row serves all versions, make the view show it under the new version, and pass that flag too")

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

// moveStock closes the old versions, and registers the new ones with what is left of them.
func (c closing) moveStock(ctx context.Context, old []ending, steps []pgstore.RollStep) ([]pgstore.Rolled, error) {
	ours, err := c.postgres.HasReferenceStock(ctx)
	if err != nil {
		return nil, err
	}
	if ours {
		if err := c.drainAndClose(ctx, old); err != nil {
			return nil, err
		}
		return c.postgres.RollReferenceStock(ctx, steps, c.actor, c.reason)
	}
	proved, err := c.proveAndClose(ctx, old)
	if err != nil {
		return nil, err
	}
	return c.registerSuccessors(ctx, old, steps, proved)
}

// registerSuccessors gives the new versions the units that the closed ones are proved to have left.
func (c closing) registerSuccessors(ctx context.Context, old []ending, steps []pgstore.RollStep, proved proof) ([]pgstore.Rolled, error) {
	ids := idsOfEndings(old)
	closingRows, err := c.postgres.ClosingRows(ctx, ids) // the first of the two readings that decide the stock layout
	if err != nil {
		return nil, err
	}
	stocks, err := c.postgres.ShopStocks(ctx, ids)
	if err != nil {
		return nil, err
	}
	unsold := make([]int64, len(old))
	for i, v := range old {
		steps[i].ClosingRow = closingRows[ids[i]]
		facts := proved.endings[v.last.SKUID]
		facts.Available, facts.Registered = proved.available(v), stocks[i].Registered
		if stocks[i].Visible {
			facts.Row = &ledger.Row{Total: stocks[i].Total, Sold: stocks[i].Sold}
		}
		unsold[i] = facts.Unsold()
	}
	given, err := c.postgres.Registry.RegisterSuccessors(ctx, steps, unsold, c.actor)
	if err != nil {
		return nil, err
	}
	orders, err := c.postgres.CountOrders(ctx, ids)
	if err != nil {
		return nil, err
	}
	rolled := make([]pgstore.Rolled, len(old))
	for i, v := range old {
		if available := proved.available(v); unsold[i] < available {
			c.roll.notef("SKU %s: %d available units of version %d are not moved, because a withdrawal or orders still waited for them, or its stock is damaged",
				v.last.SKUID, available-unsold[i], v.last.Version)
		}
		if unsold[i] < given[i] && !slices.ContainsFunc(pgstore.ScopesOf(v.buckets), proved.lacks) { // a lost bucket shows nothing
			c.roll.notef("SKU %s: version %d was given %d units, and version %d shows only %d as left by now. Give the new row of your stock table no more than the old one had left",
				v.last.SKUID, c.roll.To, given[i], v.last.Version, unsold[i])
		}
		rolled[i] = pgstore.Rolled{Left: given[i], Doubtful: proved.endings[v.last.SKUID].Doubtful}
		for _, n := range orders[i] {
			rolled[i].Sold += n.Active + n.Unknown
		}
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
		out[i].Doubtful = rolled[i].Doubtful
	}
	if err := m.provision(ctx, ids...); err != nil {
		return out, err
	}
	if r.Prepare {
		m.addTotals(ctx, r, old, out)
		return out, nil
	}

	if err := m.recordLayouts(ctx, r, old); err != nil {
		return nil, err
	}
	if err := m.activate(ctx, actor, ids...); err != nil {
		return nil, err
	}

	m.withdrawShortages(ctx, r, registered, out)

	return out, m.setCurrent(ctx, last)
}
