package inspect

import (
	"context"
	"time"

	"github.com/seckill/reconciler/internal/report/figures"
	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stockcount"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// maxCountAge lets one quick reconciliation be late.
const maxCountAge = 3 * time.Minute

// roundsEstimate stands in for a count of a SKU's orders. Its error is harmless, because `scope supply` checks the row again.
type roundsEstimate struct {
	orders  map[reservation.VersionID]figures.Orders
	holding map[reservation.VersionID]int64 // the decided reservations that hold a unit now
	rows    map[reservation.VersionID]pgstore.ShopCounter
}

// roundsOf takes the orders from the last reconciliation. It counts them only if no daemon keeps that up to date.
func roundsOf(
	ctx context.Context, from Sources, replaced []reservation.VersionID, rows map[reservation.VersionID]pgstore.ShopCounter,
) (map[reservation.VersionID]ledger.Rounds, error) {
	if len(replaced) == 0 {
		return nil, nil
	}

	e := roundsEstimate{rows: rows, holding: map[reservation.VersionID]int64{}}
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

	return from.Allocator.Counter().EstimatedRounds(ctx, replaced, e.fill)
}

// fill changes nothing unless each version has a recent count, or is current and has sold nothing. Redis cannot replace
// a count: it holds the units of cancelled orders too, whose restock would look like an earlier round's surplus.
func (e roundsEstimate) fill(sku stockcount.SKU, rounds ledger.Rounds) (done bool) {
	idOf := func(number int64) reservation.VersionID {
		return reservation.VersionID{ActivityID: sku.ActivityID, SKUID: sku.SKUID, Version: number}
	}
	current := idOf(rounds.Current().Last().Number)

	versions := map[reservation.VersionID]*ledger.Version{}
	for _, round := range rounds {
		for _, v := range round.Chain {
			id := idOf(v.Number)
			mayHaveOrders := id != current || e.holding[id] > 0
			if mayHaveOrders && time.Since(e.orders[id].CountedAt) > maxCountAge {
				return false
			}
			versions[id] = round.Find(v.Number)
		}
	}

	for id, v := range versions {
		v.Active = e.orders[id].Active
		v.Cancelled = e.orders[id].Cancelled
	}

	// The row is read now, so the orders must follow: 7 counted while Redis held 8 units are 9 once it holds 10.
	heldAtCount := max(int64(e.orders[current].Holding), e.orders[current].Active)
	soldSince := max(e.holding[current]-heldAtCount, 0)
	versions[current].Active = min(versions[current].Active+soldSince, e.holding[current])

	if row, shown := e.rows[current]; shown {
		versions[current].Row = &ledger.Row{Total: row.Total, Sold: row.Sold, FreeOnly: row.FreeOnly}
	}

	return true
}
