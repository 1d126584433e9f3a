package reselling

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stock/allocator"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// If the shop's total lacks units that cancelled orders hold, those are written off before they are returned. But paid orders
// can look the same if the order view is wrong. So each sweep notes the [ledger.Wave] in which an order has turned inactive.
// Nothing is written off as long as an inactive order holds a unit and its wave may be shipments.

// maxPassDelay is how late a pass may be before its orders no longer count as one wave. It equals the longest rest.
const maxPassDelay = time.Minute

// totalWatch is what a sweep has seen of a version.
type totalWatch struct {
	at       time.Time
	total    int64
	asBooked bool                     // the counter is known to differ from the orders by just what is booked
	orders   map[string]inactiveOrder // by reservation

	// A sweep lists the orders before it reads the total, so a new fall may belong to a shipped order that it has missed.
	// It writes nothing off if the total is below this, and leaves that to the next sweep.
	totalBeforeFall int64
}

// inactiveOrder is an order with so many inactive lines, and the wave in which that number last changed.
type inactiveOrder struct {
	lines int
	wave  ledger.Wave
}

// watchTotals gives each version with a counter its [totalWatch].
func (s *sweep) watchTotals(versions []*version, counters map[reservation.VersionID]pgstore.ShopCounter) {
	watches := map[reservation.VersionID]totalWatch{}

	for _, v := range versions {
		counter, visible := counters[v.VersionID]
		if !visible || counter.FreeOnly || s.timedOut(v) {
			continue
		}

		w := s.nextWatch(v, counter.Total)
		v.watch = &w
		watches[v.VersionID] = w
	}

	s.totals = watches
}

func (s *sweep) nextWatch(v *version, total int64) totalWatch {
	last := s.totals[v.VersionID]
	agreed, compared := s.agreed[v.VersionID]
	now := totalWatch{
		at: time.Now(), total: total, asBooked: compared && !agreed.unclear,
		orders: map[string]inactiveOrder{}, totalBeforeFall: max(last.total, total),
	}

	lines := map[string]int{}
	for _, line := range v.lines {
		lines[line.ReservationID]++
	}

	var turned []string
	for id, count := range lines {
		if order := last.orders[id]; order.lines == count {
			now.orders[id] = order
		} else {
			turned = append(turned, id)
		}
	}

	// Only a counter that follows the orders shows that their units were restocked.
	var wave ledger.Wave
	if last.asBooked && now.asBooked && now.at.Sub(last.at) <= s.policy.Every+maxPassDelay {
		wave = ledger.Wave{Orders: int64(len(turned)), TotalBefore: last.total}
	}

	for _, id := range turned {
		now.orders[id] = inactiveOrder{lines: lines[id], wave: wave}
	}

	return now
}

// followsDown reports whether the shop has agreed in advance to any lower total.
func (s *sweep) followsDown() bool { return s.settings().Stock.Follow == config.FollowDown }

// judgeTotal decides whether the holders' returns need a write-off, and may have it.
func (s *sweep) judgeTotal(ctx context.Context, v *version, holders []reservation.Member, records map[string]reservation.Record, r *allocator.Reading) {
	lacking := r.Plan(true, ledger.Permission{}).TooMany
	v.totalIsLower = lacking > 0
	if !v.totalIsLower || s.followsDown() {
		return
	}

	// Reconciliation opens a task only if the total lacks more units than cancelled orders hold.
	onlyHeldUnits := r.Plan(true, ledger.Permission{Returning: r.Holding}).TooMany == 0

	mayBePaid := func(m reservation.Member) bool {
		order := reservation.ClassifyOrders(m.Scope, m.Reservation.UserID, records[m.ID])
		keepsUnit := order.State == reservation.OrderExists && order.Active

		return !keepsUnit && v.watch.orders[m.ID].wave.MayBeShipments(r.WholeRow().Total, lacking)
	}

	switch {
	case s.keeper == nil: // a look has seen no waves, so it goes by the daemon's task
		v.refusesWriteOff = !onlyHeldUnits || !r.LacksOnlyAFew() || s.hasWriteOffTask(ctx, v)
	case v.watch == nil || !s.hasReadAllHolders(v, holders):
		v.refusesWriteOff = true
		s.writeOffNeedsOperator[v.VersionID] = onlyHeldUnits && s.out.Err == nil // after a failure, the next sweep may know more
	default:
		v.refusesWriteOff = !r.LacksOnlyAFew() || slices.ContainsFunc(holders, mayBePaid)
		s.writeOffNeedsOperator[v.VersionID] = onlyHeldUnits && v.refusesWriteOff
	}
}

// hasReadAllHolders reports whether each inactive order of the version is among the holders, or is known to hold no unit.
func (s *sweep) hasReadAllHolders(v *version, holders []reservation.Member) bool {
	var unsettled int
	for _, scope := range v.scopes {
		unsettled += len(v.cancelled[scope]) - len(s.stillSettled[scope].readAt)
	}

	return len(holders) == unsettled
}

// hasWriteOffTask reports whether the daemon has left the version's write-off to an operator.
func (s *sweep) hasWriteOffTask(ctx context.Context, v *version) bool {
	tag := v.Scope(0).Tag()
	tasks, err := s.postgres.Tasks.List(ctx, pgstore.TaskFilter{
		States: pgstore.Unresolved, Kinds: []string{reservation.TaskReturnsWaiting}, Cause: string(ReasonOffersTooMany), Scope: &tag,
	})
	s.fail(err)

	return len(tasks) > 0 || err != nil
}

// writeOff keeps the members' units off sale as far as the shop's total has lost them, and returns those that may be returned.
// It comes after all other checks, so that no more units are taken off sale without an operator than are then returned.
func (s *sweep) writeOff(ctx context.Context, v *version, scope reservation.Scope, members []reservation.Member) ([]reservation.Member, error) {
	if !v.totalIsLower || len(members) == 0 || s.onlyForOrders(v, scope) {
		return members, nil
	}

	lowestTotal := int64(math.MinInt64)
	if v.watch != nil && !s.followsDown() {
		lowestTotal = v.watch.totalBeforeFall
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
