package status

import (
	"context"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/report/figures"
	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// maxCountAge lets one quick reconciliation be late.
const maxCountAge = 3 * time.Minute

// roundsEstimate stands in for a count of a SKU's orders. Its error is harmless, because `sale supply` checks the row again.
type roundsEstimate struct {
	orders  map[reservation.VersionID]figures.Orders
	holding map[reservation.VersionID]int64 // the decided reservations that hold a unit now
	stocks  map[reservation.VersionID]pgstore.VersionStock
}

// roundsOf takes the orders from the last reconciliation. It counts them only if no daemon keeps that up to date.
func roundsOf(ctx context.Context, from Sources, versions []reservation.VersionID) (roundsByVersion, error) {
	var retained []reservation.VersionID
	for _, k := range skusWithRounds(from) {
		retained = append(retained, k.versions()...)
	}

	stocks, err := from.Postgres.Stocks(ctx, retained)
	if err != nil {
		return nil, err
	}

	e := roundsEstimate{stocks: stocks, holding: map[reservation.VersionID]int64{}}
	for i, s := range from.Snapshots {
		e.holding[from.Scopes[i].Scope.VersionID()] += s.Reserved - s.Expiry
	}

	lease, err := from.Postgres.LeaseHolder(ctx, pgstore.LeaseDaemon)
	if err == nil && lease.Held {
		e.orders, err = figures.LastReconciled(ctx, from.Postgres, from.Scopes)
	}
	if err != nil {
		return nil, err
	}

	return from.Allocator.Counter().EstimatedRounds(ctx, versions, e.evidence)
}

// evidence is nil unless each version has a recent count, or is current and has sold nothing. Redis cannot replace
// a count: it holds the units of cancelled orders too, whose restock would look like an earlier round's surplus.
// A rolled version is always counted, because a count from before its roll does not fit the quota that it has kept.
func (e roundsEstimate) evidence(sku stockcount.SKU, rounds ledger.Rounds) *ledger.Evidence {
	current := rounds.Current().Number
	found := ledger.Evidence{Rows: map[int64]ledger.Row{}}

	for _, round := range rounds {
		id := reservation.VersionID{ActivityID: sku.ActivityID, SKUID: sku.SKUID, Version: round.Number}
		mayHaveOrders := round.Number != current || e.holding[id] > 0
		isOutdated := time.Since(e.orders[id].CountedAt) > maxCountAge
		if round.Rolled || (mayHaveOrders && isOutdated) {
			return nil
		}

		orders := ledger.Orders{Active: e.orders[id].Active, Cancelled: e.orders[id].Cancelled}
		if round.Number == current {
			orders.Active = e.activeNow(id)
		}
		found.Count(round.Number, orders)

		if stock := e.stocks[id]; stock.HasRow {
			found.Rows[round.Number] = stock.Row
		}
	}

	return &found
}

// activeNow brings a count up to date, because the row is read now: 7 orders counted while Redis held 8 units are 9 once it holds 10.
func (e roundsEstimate) activeNow(id reservation.VersionID) int64 {
	counted := e.orders[id]
	heldAtCount := max(int64(counted.Holding), counted.Active)
	soldSince := max(e.holding[id]-heldAtCount, 0)

	return min(counted.Active+soldSince, e.holding[id])
}
