package monitor

import (
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/rules/condition"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// leftoverWatch tracks the units that reselling should move from a rolled version to the one on sale. It does not ask
// why they stay, so it covers the mode, a hold, a halt and a job that has stopped.
type leftoverWatch struct {
	waiting   condition.Tracker[rolledStock]
	inherited []pgstore.SaleImpact // the previous leader's unsold units, until the first measurement
}

// rolledStock changes with each move. That restarts the wait, because a busy sale always has some units in their grace.
type rolledStock struct {
	version reservation.VersionID
	kept    int64
}

// addStalled adds the leftovers of which none has moved within the window to the unsold units of their sales.
func (w *leftoverWatch) addStalled(unsold []pgstore.SaleImpact, leftovers []pgstore.Leftover, now time.Time, window time.Duration) []pgstore.SaleImpact {
	if w.waiting == nil {
		w.waiting = condition.Tracker[rolledStock]{}
	}

	values := map[rolledStock]condition.Value{}
	for _, l := range leftovers {
		key := rolledStock{l.From, l.Kept}
		if l.Automatic > 0 {
			values[key] = condition.True
		}

		if i := indexOfSale(w.inherited, l.To); i >= 0 {
			w.waiting[key] = condition.Restored(now.Add(-w.inherited[i].Lasted))
		}
	}

	w.inherited = nil
	w.waiting = w.waiting.Next(condition.Rule{For: window - jitterAllowance}, now, values, condition.False)

	for _, l := range leftovers {
		if status := w.waiting[rolledStock{l.From, l.Kept}]; status.State == condition.Firing {
			unsold = addImpact(unsold, pgstore.SaleImpact{Sale: l.To, Units: l.Automatic, Lasted: now.Sub(status.ActiveAt)})
		}
	}

	return inOrder(unsold)
}

// addImpact keeps one entry per sale.
func addImpact(impacts []pgstore.SaleImpact, more pgstore.SaleImpact) []pgstore.SaleImpact {
	i := indexOfSale(impacts, more.Sale)
	if i < 0 {
		return append(impacts, more)
	}

	impacts[i].Units += more.Units
	impacts[i].Lasted = max(impacts[i].Lasted, more.Lasted)

	return impacts
}

func indexOfSale(impacts []pgstore.SaleImpact, sale reservation.VersionID) int {
	return slices.IndexFunc(impacts, func(h pgstore.SaleImpact) bool { return h.Sale == sale })
}

// readLeftovers counts orders only where the daemon moves such units itself: after a roll, with reselling and shop.stock.
func (m *Monitor) readLeftovers(ctx context.Context, registered []pgstore.RegisteredScope, sales map[reservation.VersionID]*saleStock) ([]pgstore.Leftover, error) {
	var successors []reservation.VersionID
	for _, r := range registered {
		next := r.Scope.VersionID()
		next.Version = r.Successor

		if r.Successor != 0 && sales[next] != nil {
			successors = append(successors, next)
		}
	}

	if !m.cfg.Returns.Enabled || len(successors) == 0 {
		return nil, nil
	}

	if reference, err := m.stores.Postgres.HasReferenceStock(ctx); err != nil || !reference {
		return nil, err
	}

	return m.stores.Postgres.Leftovers(ctx, slices.Compact(successors)...)
}
