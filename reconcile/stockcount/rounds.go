package stockcount

import (
	"context"
	"slices"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/reservation"
)

// roundsAtOnce is how many SKUs share a snapshot and its round trips.
const roundsAtOnce = 50

// skuRounds is the rounds of one SKU while they are counted.
type skuRounds struct {
	sku    SKU
	rounds ledger.Rounds
}

// Rounds returns the rounds of each retained version's SKU, with their orders and stock rows of one snapshot. It reads nothing
// from Redis.
func (c *Counter) Rounds(ctx context.Context, versions []reservation.VersionID) (map[reservation.VersionID]ledger.Rounds, error) {
	return c.EstimatedRounds(ctx, versions, func(SKU, ledger.Rounds) *ledger.Evidence { return nil })
}

// EstimatedRounds is [Counter.Rounds], but counts no orders of a SKU for which estimate returns evidence.
func (c *Counter) EstimatedRounds(
	ctx context.Context, versions []reservation.VersionID, estimate func(SKU, ledger.Rounds) *ledger.Evidence,
) (map[reservation.VersionID]ledger.Rounds, error) {
	if len(versions) == 0 {
		return nil, nil
	}

	covering := Covering(versions)
	skus, err := c.Registry.SKUs(ctx, covering.ActivityID, covering.SKUID)
	if err != nil {
		return nil, err
	}

	wanted := map[reservation.VersionID]bool{}
	for _, id := range versions {
		wanted[id] = true
	}

	found := map[reservation.VersionID]ledger.Rounds{}
	var toCount []skuRounds
	for _, sku := range skus {
		k := skuRounds{sku, roundsOf(sku)}
		asked := slices.DeleteFunc(k.versions(), func(id reservation.VersionID) bool { return !wanted[id] })
		for _, id := range asked {
			found[id] = k.rounds
		}
		if len(asked) == 0 {
			continue
		}

		if e := estimate(sku, k.rounds); e != nil {
			k.rounds.Join(*e)
		} else {
			toCount = append(toCount, k)
		}
	}

	for page := range Pages(toCount, roundsAtOnce, skuRounds.units) {
		if err := c.countRounds(ctx, page); err != nil {
			return nil, err
		}
	}

	return found, nil
}

// roundsOf returns a SKU's retained rounds without orders and rows.
func roundsOf(sku SKU) (rounds ledger.Rounds) {
	for _, v := range sku.Versions {
		if !v.over() {
			rounds = append(rounds, ledger.Round{Version: Facts(v)})
		}
	}
	return rounds
}

func (k skuRounds) versions() (ids []reservation.VersionID) {
	for _, round := range k.rounds {
		ids = append(ids, reservation.VersionID{ActivityID: k.sku.ActivityID, SKUID: k.sku.SKUID, Version: round.Number})
	}
	return ids
}

// units estimates the SKU's orders before they are counted.
func (k skuRounds) units() (units int64) {
	for _, round := range k.rounds {
		units += round.Quota
	}

	return units
}

func (c *Counter) countRounds(ctx context.Context, page []skuRounds) error {
	snapshot, err := c.Orders.Freeze(ctx)
	if err != nil {
		return err
	}
	defer snapshot.Close()

	if err := snapshot.Fix(ctx); err != nil {
		return err
	}

	walks := make([]OrderWalk, len(page))
	for i, k := range page {
		walks[i] = OrderWalk{ActivityID: k.sku.ActivityID, SKUID: k.sku.SKUID, Since: k.sku.Since}
	}

	counts, err := snapshot.CountEach(ctx, walks)
	if err != nil {
		return err
	}

	counters, err := snapshot.SoldEach(ctx, walks)
	if err != nil {
		return err
	}

	for i, k := range page {
		e := ledger.Evidence{Rows: retainedRows(k.sku, counters[i])}
		for _, n := range counts[i] {
			e.Count(n.Version, n.orders())
		}
		k.rounds.Join(e)
	}

	return nil
}

// returnedStatus is the result of a request whose unit was returned.
const returnedStatus = "ORDER_CANCELLED"

// UnitWasReturned reports whether reselling has deleted the reservation. If its order is active, it was paid late.
func UnitWasReturned(state MemberState) bool {
	result, _ := reservation.ParseRequestResult(state.Request)

	return state.Missing && result.ReservationID == state.ID && result.Status == returnedStatus
}
