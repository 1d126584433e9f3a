package sales

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// withdrawShortages lowers the new versions to the shop's free stock, before gateways are sent to them. A stock adjustment,
// unlike a smaller allocation, keeps the quota, so the units can come back. A failure must not keep the sale closed.
func (m *Manager) withdrawShortages(ctx context.Context, r Roll, next [][]pgstore.RegisteredScope, rolled []RolledSKU) {
	if ours, err := m.postgres.HasReferenceStock(ctx); err == nil && ours { // that roll goes by the row
		return
	}

	unopened := slices.DeleteFunc(slices.Concat(next...), func(b pgstore.RegisteredScope) bool { return !b.CurrentSince.IsZero() })
	offers, err := m.countOffers(ctx, r, versionIDs(pgstore.ScopesOf(unopened)))
	if err != nil {
		r.noteUnchecked(err)
	}

	for i, sku := range rolled {
		offer, counted := offers[next[i][0].Scope.VersionID()]
		if !counted {
			continue
		}

		taken, err := cmp.Or(r.Guarded, m).withdrawShortage(ctx, r, next[i][0].Version(), offer)
		if err != nil {
			r.noteUnchecked(fmt.Errorf("SKU %s: %w", sku.SKUID, err))
		}

		if left := offer.Units - taken; left < sku.Left { // an interrupted call may have taken them
			r.notef("%s", texts.Say("roll.shortage", "sku", sku.SKUID, "version", sku.To, "left", left, "unsold", sku.Left))
			rolled[i].Left = left
		}
	}
}

func (r Roll) noteUnchecked(why error) {
	r.notef("%s", texts.Sentences(texts.Say("roll.excess_unchecked", "error", why), texts.Say("roll.excess_after", "activity", r.ActivityID)))
}

// withdrawShortage does what the approval of the version's task would do. Without stock.follow, it only warns.
func (m *Manager) withdrawShortage(ctx context.Context, r Roll, v reservation.Version, offer stockcount.Offer) (taken int64, _ error) {
	excess := offer.Plan(false, ledger.Permission{}).TooMany
	if excess == 0 || offer.Unread != nil {
		return 0, offer.Unread
	}

	mayRestock := v.StartsAt.After(time.Now()) || rowLooksWrong(offer)
	if mayRestock || m.settings().Stock.Follow != config.FollowDown {
		r.notef("%s", texts.Say("roll.excess", "sku", v.SKUID, "excess", excess, "flags", texts.VersionFlags(v.VersionID)))
		return 0, nil
	}

	// Without a counter, the difference is the shortage itself. Reselling would wait for it to be booked.
	keeper := m.allocator.As(r.actor)
	plan, err := keeper.Plan(ctx, v.VersionID, ledger.Permission{Lower: true, Book: offer.Chain.LacksOwnCounter()})
	if err != nil || plan.Units() >= 0 {
		return 0, err
	}

	plan.Opening = true
	rows, err := keeper.Correct(ctx, plan, "the shop had fewer units free at the roll")
	if len(rows) == 0 {
		return 0, err
	}

	return -plan.Units(), err
}

// rowLooksWrong reports whether the row is empty, counts fewer units than there are orders, or was written with too low a total.
func rowLooksWrong(offer stockcount.Offer) bool {
	rolled := len(offer.Chain) - 2
	leftOut := rolled >= 0 && offer.Chain[rolled].LeftOut > 0

	return leftOut || offer.WholeRow() == ledger.Row{} || offer.Difference() < 0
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
