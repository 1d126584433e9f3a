package sales

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/internal/stockcount"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// toCompare returns the new versions that buyers are about to reach. It omits those whose row the shop may still raise: the
// sale starts later, or the roll has just asked for a corrected total.
func toCompare(old []ending, next [][]pgstore.RegisteredScope, readings map[reservation.VersionID]ledger.RollReadings) (versions []reservation.VersionID) {
	for i, v := range old {
		rows, first := readings[v.last.VersionID], next[i][0]
		opensNow := first.CurrentSince.IsZero() && !first.StartsAt.After(time.Now())

		if opensNow && rows.TotalsChange() >= 0 {
			versions = append(versions, first.Scope.VersionID())
		}
	}

	return versions
}

// withdrawShortages lowers the new versions to the shop's free stock, before gateways are sent to them. A stock adjustment,
// unlike a smaller allocation, keeps the quota, so the units can come back. A failure must not keep the sale closed.
func (m *Manager) withdrawShortages(ctx context.Context, r Roll, versions []reservation.VersionID, rolled []RolledSKU) {
	warn := func(err error) {
		r.notef("%s", texts.Sentences(texts.Say("roll.excess_unchecked", "error", err), texts.Say("roll.excess_after", "activity", r.ActivityID)))
	}

	if ours, err := m.postgres.HasReferenceStock(ctx); err == nil && ours { // that roll goes by the row
		return
	}

	offers, err := m.countOffers(ctx, r, versions)
	if err != nil {
		warn(err)
	}

	for i, sku := range rolled {
		id := reservation.VersionID{ActivityID: r.ActivityID, SKUID: sku.SKUID, Version: sku.To}
		offer, counted := offers[id]
		if !counted {
			continue
		}

		taken, err := cmp.Or(r.Guarded, m).withdrawShortage(ctx, id, offer, r.actor)
		if err != nil {
			warn(fmt.Errorf("SKU %s: %w", sku.SKUID, err))
		}

		if left := offer.Units - taken; left < sku.Left { // an interrupted call may have taken them
			r.notef("%s", texts.Say("roll.shortage", "sku", sku.SKUID, "version", sku.To, "left", left, "unsold", sku.Left))
			rolled[i].Left = left
		}
	}
}

// withdrawShortage does what the approval of the version's task would do.
func (m *Manager) withdrawShortage(ctx context.Context, id reservation.VersionID, offer stockcount.Offer, actor string) (taken int64, _ error) {
	// A counter below the orders suggests a wrong view, and not missing goods.
	if offer.Plan(false, ledger.Permission{}).TooMany == 0 || offer.Difference() < 0 {
		return 0, offer.Unread
	}

	keeper := m.allocator.As(actor)
	plan, err := keeper.Plan(ctx, id, ledger.Permission{Book: true, Lower: true})
	if err != nil || plan.Units() >= 0 {
		return 0, err
	}

	plan.Opening = true
	if _, err := keeper.Correct(ctx, plan, "the shop had fewer units free at the roll"); err != nil {
		return 0, err
	}

	return -plan.Units(), nil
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
			aboutOffer := t.Kind == reconcile.CheckOffersTooMany || t.Kind == reconcile.CheckOffersTooFew

			return err == nil && aboutOffer && rolled[scope.VersionID()]
		},
		Reason: fmt.Sprintf("the sale was rolled to version %d", r.To),
	})
}
