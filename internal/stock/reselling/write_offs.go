package reselling

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stock/allocator"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// If the shop's total lacks units that cancelled orders hold, those are written off before they are returned. But paid orders
// can look the same if the order view is wrong. So each sweep notes the orders that turn inactive while the total falls (see
// [ledger.MayBeShipments]), or while the counter is not as booked. Nothing is written off as long as one of them holds a unit.

// totalWatch is what the last sweep has seen of a version.
type totalWatch struct {
	total    int64
	inactive []pgstore.OrderRef
	asBooked bool

	mayBePaid map[string]bool // by reservation, from all sweeps
	judged    int64           // the lowest total for which the sweep's cancelled orders include all of those
}

// watchTotals gives each version with a counter its [totalWatch].
func (s *sweep) watchTotals(ctx context.Context, versions []*version, counters map[reservation.VersionID]pgstore.ShopCounter) {
	watches := map[reservation.VersionID]totalWatch{}

	for _, v := range versions {
		counter, visible := counters[v.VersionID]
		if !visible || counter.FreeOnly || s.timedOut(v) {
			continue
		}

		w, err := s.nextWatch(ctx, v, counter.Total)
		s.fail(err)
		if err == nil {
			v.watch = &w
			watches[v.VersionID] = w
		}
	}

	s.totals = watches
}

func (s *sweep) nextWatch(ctx context.Context, v *version, total int64) (totalWatch, error) {
	_, asBooked := s.agreed[v.VersionID]
	last, known := s.totals[v.VersionID]
	now := totalWatch{total: total, inactive: v.lines, asBooked: asBooked, mayBePaid: last.mayBePaid, judged: total}

	if !known { // nobody has seen how these orders turned inactive
		now.mayBePaid = reservationsOf(now.inactive)
		return now, nil
	}

	fall := last.total - total
	counterDiffers := !asBooked || !last.asBooked // a shop may ship an order and change its row in two steps
	if fall <= 0 && !counterDiffers {
		return now, nil
	}

	if fall > 0 { // the sweep has listed the orders before it read the total, and may have missed some that belong to the fall
		lines, err := s.postgres.CancelledLines(ctx, []reservation.VersionID{v.VersionID})
		if err != nil {
			return now, err
		}
		now.inactive = lines[v.VersionID]
	}

	orders := reservationsOf(now.inactive)
	for _, line := range last.inactive {
		delete(orders, line.ReservationID)
	}

	if counterDiffers || ledger.MayBeShipments(int64(len(orders)), fall) {
		maps.Copy(now.mayBePaid, orders)
		now.judged = max(total, last.total)
	}

	return now, nil
}

func reservationsOf(lines []pgstore.OrderRef) map[string]bool {
	ids := map[string]bool{}
	for _, line := range lines {
		ids[line.ReservationID] = true
	}

	return ids
}

// followsDown reports whether the shop has agreed in advance to any lower total.
func (s *sweep) followsDown() bool { return s.settings().Stock.Follow == config.FollowDown }

// judgeTotal decides whether the holders' returns need a write-off, and may have it.
func (s *sweep) judgeTotal(v *version, holders []reservation.Member, r *allocator.Reading) {
	v.totalIsLower = r.Plan(true, ledger.Permission{}).TooMany > 0
	if !v.totalIsLower || s.followsDown() {
		return
	}

	mayBePaid := func(m reservation.Member) bool { return v.watch.mayBePaid[m.ID] }
	v.refusesWriteOff = v.watch == nil || slices.ContainsFunc(holders, mayBePaid) || !r.LacksOnlyAFew()

	// Reconciliation opens a task only if the total lacks more units than cancelled orders hold.
	onlyHeldUnits := r.Plan(true, ledger.Permission{Returning: r.Holding}).TooMany == 0
	watchFailed := v.watch == nil && s.out.Err != nil
	s.writeOffNeedsOperator[v.VersionID] = v.refusesWriteOff && onlyHeldUnits && !watchFailed
}

// writeOff keeps the members' units off sale as far as the shop's total has lost them, and returns those that may be returned.
// It comes after all other checks, so that no more units are taken off sale without an operator than are then returned.
func (s *sweep) writeOff(ctx context.Context, v *version, scope reservation.Scope, members []reservation.Member) ([]reservation.Member, error) {
	if !v.totalIsLower || len(members) == 0 || s.onlyForOrders(v, scope) {
		return members, nil
	}

	lowestTotal := int64(math.MinInt64)
	if v.watch != nil && !s.followsDown() {
		lowestTotal = v.watch.judged
	}

	safe, err := s.keeper.WriteOff(ctx, v.VersionID, int64(len(members)), lowestTotal)
	if errors.Is(err, allocator.ErrNeedsOperator) {
		s.writeOffNeedsOperator[v.VersionID] = true
	}
	if !safe {
		s.wait(ReasonOffersTooMany, "", members...)
		return nil, unlessRefused(err)
	}

	return members, nil
}
