package rebuild

import (
	"context"
	"slices"

	"github.com/seckill/reconciler/internal/ledger"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// readRestocks drops the cancelled orders that hold no unit. The shop of an imported sale may have restocked them in
// Redis itself, and will not do so again. Only its stock view can show that.
func (b *Rebuilder) readRestocks(ctx context.Context, p *Plan) error {
	for _, v := range p.with(Planned) {
		cancelled := len(v.holders[cancelledOrder])
		if cancelled == 0 {
			continue
		}
		v.dropRepeatBuyers()
		if v.buckets[0].Imported {
			visible, err := b.dropRestocked(ctx, v)
			if err != nil {
				return err
			}
			v.restocks = restocksText(cancelled, len(v.holders[cancelledOrder]), visible)
		}
		v.Left = max(v.Units-v.held(activeOrder, missingOrder, cancelledOrder), 0)
	}
	return nil
}

func restocksText(cancelled, kept int, visible bool) texts.Text {
	if !visible {
		return texts.Say("rebuild.restocks_unknown", "kept", kept)
	}
	return texts.Say("rebuild.restocks", "restocked", cancelled-kept, "kept", kept)
}

func (v *Version) held(kinds ...holderKind) (units int64) {
	for _, kind := range kinds {
		units += int64(len(v.holders[kind]))
	}
	return units
}

// dropRepeatBuyers keeps one unit for each buyer, who could buy again only because the earlier unit was released.
func (v *Version) dropRepeatBuyers() {
	holding := map[string]bool{}
	for _, h := range slices.Concat(v.holders[activeOrder], v.holders[missingOrder]) {
		holding[h.userID] = true
	}
	v.holders[cancelledOrder] = slices.DeleteFunc(v.holders[cancelledOrder], func(h *holder) bool {
		repeated := holding[h.userID]
		holding[h.userID] = true
		return repeated
	})
}

// dropRestocked reads the surviving buckets before the shop's row, so that a sale in between frees no unit.
func (b *Rebuilder) dropRestocked(ctx context.Context, v *Version) (visible bool, _ error) {
	units, held := v.Units, v.held(activeOrder, missingOrder)
	survivors := slices.DeleteFunc(pgstore.ScopesOf(v.buckets), func(s reservation.Scope) bool { return slices.Contains(v.Scopes, s) })
	for _, s := range b.redis.Snapshots(ctx, survivors) {
		if s.Err != nil {
			return false, s.Err
		}
		if s.Configured() {
			units, held = units+s.Initial, held+max(s.Reserved-s.Expiry, 0)
		}
	}
	stock, err := b.postgres.ShopStock(ctx, v.VersionID)
	if err != nil || !stock.Visible {
		return false, err
	}
	holding := ledger.Row{Total: stock.Total, Sold: stock.Sold}.HeldByCancelled(units, held)
	v.holders[cancelledOrder] = v.holders[cancelledOrder][:min(holding, v.held(cancelledOrder))]
	return true, nil
}
