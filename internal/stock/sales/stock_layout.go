package sales

import (
	"context"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// RolledSales chooses the SKUs of an activity that have been rolled.
type RolledSales struct {
	ActivityID string
	SKUs       []string // none: all
	Version    *int64   // one of the versions that rolls have joined; nil: any
}

// onlySKU is empty unless exactly one SKU is chosen.
func (r RolledSales) onlySKU() string {
	if len(r.SKUs) == 1 {
		return r.SKUs[0]
	}
	return ""
}

func (r RolledSales) filter(chains []pgstore.RolledChain) []pgstore.RolledChain {
	named := setOf(r.SKUs)
	return slices.DeleteFunc(chains, func(c pgstore.RolledChain) bool {
		return len(named) > 0 && !named[c.Newest.SKUID] || r.Version != nil && c.Find(*r.Version) == nil
	})
}

// StockLayouts returns the chosen chains, for [ledger.Chain.RecordedLayout]. It counts no orders. It leaves out shop.stock
// and chains without a stock row, whose layout changes nothing.
func (m *Manager) StockLayouts(ctx context.Context, choice RolledSales) ([]pgstore.RolledChain, error) {
	chains, err := m.postgres.OwnStockChains(ctx, choice.ActivityID, choice.onlySKU())
	return slices.DeleteFunc(choice.filter(chains), func(c pgstore.RolledChain) bool { return !c.HasRow() }), err
}

// StateLayout replaces the layout that rolls have recorded, for all the chosen SKUs or none, and returns their chains.
// It refuses a layout that the stock view contradicts.
func (m *Manager) StateLayout(ctx context.Context, choice RolledSales, layout ledger.Layout, actor, reason string) ([]pgstore.RolledChain, error) {
	unlock, err := m.lockRoll(ctx, choice.ActivityID)
	if err != nil {
		return nil, err
	}
	defer unlock()
	if err := m.authority.Verify(ctx); err != nil {
		return nil, err
	}
	chains, err := m.postgres.CountedOwnStockChains(ctx, choice.ActivityID, choice.onlySKU())
	if err != nil {
		return nil, err
	}
	chains = choice.filter(chains)
	if err := m.refuseUnrolled(ctx, choice, chains); err != nil {
		return nil, err
	}
	stated := slices.Clone(chains)
	for i, c := range chains {
		if stated[i].Chain = c.WithLayout(layout); stated[i].Layout() != layout {
			return nil, fmt.Errorf("SKU %s: seckill.stock_evidence contradicts the layout %s, so nothing was changed. "+
				"A shared row must count the orders of all versions, and a separate one only those of its own: correct the view, or state the other layout",
				c.Newest.SKUID, layout)
		}
	}
	return stated, m.postgres.Registry.StateLayout(ctx, chains, layout, actor, reason)
}

// refuseUnrolled refuses a choice without chains, a named SKU that has none, and a roll that is unfinished. Stating a
// layout opens no version, which an operator in the middle of a roll might expect.
func (m *Manager) refuseUnrolled(ctx context.Context, choice RolledSales, chains []pgstore.RolledChain) error {
	const onlyAfterARoll = "a layout applies only to retained versions that a roll has joined, and only with your own stock table: see `reconciler scope list`"
	if len(chains) == 0 {
		return fmt.Errorf("activity %s has no such sale: %s", choice.ActivityID, onlyAfterARoll)
	}
	newest := map[reservation.VersionID]bool{}
	found := map[string]bool{}
	for _, c := range chains {
		newest[c.Newest], found[c.Newest.SKUID] = true, true
	}
	if at := slices.IndexFunc(choice.SKUs, func(sku string) bool { return !found[sku] }); at >= 0 {
		return fmt.Errorf("SKU %s has no such sale: %s", choice.SKUs[at], onlyAfterARoll)
	}
	prepared, err := m.postgres.Registry.Scopes(ctx, pgstore.ScopeFilter{
		Selection: reservation.Selection{ActivityID: choice.ActivityID}, States: []string{reservation.ScopePrepared}, Live: true,
	})
	if at := slices.IndexFunc(prepared, func(b pgstore.RegisteredScope) bool { return newest[b.Scope.VersionID()] }); at >= 0 {
		return fmt.Errorf("version %d is not open yet: finish the roll without --stock-layout, which records the layout if it can", prepared[at].Scope.Version)
	}
	return err
}
