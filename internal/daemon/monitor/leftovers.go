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
	waiting condition.Tracker[rolledStock]
	stalled []pgstore.SaleImpact // as of the last successful count, or inherited
}

// rolledStock changes with each move. That restarts the wait, because a busy sale always has some units in their grace.
type rolledStock struct {
	version reservation.VersionID
	kept    int64
}

// observe finds the leftovers of which none has moved within the window.
func (w *leftoverWatch) observe(leftovers []pgstore.Leftover, now time.Time, window time.Duration) {
	if w.waiting == nil {
		w.restore(leftovers, now)
	}

	values := map[rolledStock]condition.Value{}
	for _, l := range leftovers {
		if l.Automatic > 0 {
			values[rolledStock{l.From, l.Kept}] = condition.True
		}
	}

	w.waiting = w.waiting.Next(condition.Rule{For: window - jitterAllowance}, now, values, condition.False)
	w.stalled = nil

	for _, l := range leftovers {
		if status := w.waiting[rolledStock{l.From, l.Kept}]; status.State == condition.Firing {
			w.stalled = append(w.stalled, pgstore.SaleImpact{Sale: l.To, Leftover: l.Automatic, Lasted: now.Sub(status.ActiveAt)})
		}
	}
}

// restore continues the waits that the previous leader reported.
func (w *leftoverWatch) restore(leftovers []pgstore.Leftover, now time.Time) {
	w.waiting = condition.Tracker[rolledStock]{}

	for _, l := range leftovers {
		if i := indexOfSale(w.stalled, l.To); i >= 0 {
			w.waiting[rolledStock{l.From, l.Kept}] = condition.Restored(now.Add(-w.stalled[i].Lasted))
		}
	}
}

// addTo adds the stalled leftovers to the unsold units, which keep one entry per sale.
func (w *leftoverWatch) addTo(unsold []pgstore.SaleImpact) []pgstore.SaleImpact {
	for _, stalled := range w.stalled {
		i := indexOfSale(unsold, stalled.Sale)
		if i < 0 {
			i = len(unsold)
			unsold = append(unsold, pgstore.SaleImpact{Sale: stalled.Sale})
		}

		unsold[i].Units += stalled.Leftover
		unsold[i].Leftover += stalled.Leftover
		unsold[i].Lasted = max(unsold[i].Lasted, stalled.Lasted)
	}

	return inOrder(unsold)
}

func indexOfSale(impacts []pgstore.SaleImpact, sale reservation.VersionID) int {
	return slices.IndexFunc(impacts, func(h pgstore.SaleImpact) bool { return h.Sale == sale })
}

// readLeftovers counts orders only where the daemon moves such units itself: after a roll, with reselling and shop.stock.
// It skips a sale with an accepted difference, which may refuse every move.
func (m *Monitor) readLeftovers(ctx context.Context, registered []pgstore.RegisteredScope, sales map[reservation.VersionID]*saleStock) ([]pgstore.Leftover, error) {
	var successors []reservation.VersionID
	for _, r := range registered {
		next := r.Scope.VersionID()
		next.Version = r.Successor

		if r.Successor != 0 && sales[next] != nil && !sales[next].accepted {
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
