package monitor

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/internal/returns"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// blockedReturns remembers since when each cancelled order has been kept from returning its unit.
type blockedReturns struct {
	since   map[reservation.Ref]time.Time
	cleared bool // the stored observation is known to name none

	inherited   []pgstore.BlockedReturns // from the previous leader, while they still hold
	inheritedAt time.Time
	startup     time.Duration // after a restart, blocked orders may show as being in their grace for this long
}

// Returned stores which returns have long been blocked. Call it after each pass of the job returns.
func (m *Monitor) Returned(ctx context.Context, out returns.Outcome) error {
	if out.Err != nil && len(out.Waiting) == 0 {
		return nil // nothing was seen
	}
	if err := m.inherit(ctx); err != nil {
		return err
	}
	blocked := m.returns.follow(out.Waiting, time.Now())
	m.harms.mu.Lock()
	m.harms.blocked = unitsBySale(blocked)
	onlyLooks := out.Count(returns.ReasonDue) > 0
	// After a restart every order is in its grace, which does not show that returns work.
	unproven := m.harms.swept.IsZero() && len(out.Returned) == 0 && out.Count(returns.ReasonGrace) > 0
	if !onlyLooks && !unproven {
		m.harms.swept = time.Now()
	}
	m.harms.mu.Unlock()
	if len(blocked) == 0 && m.returns.cleared {
		return nil
	}
	err := m.stores.Postgres.NoteBlockedReturns(ctx, blocked)
	m.returns.cleared = len(blocked) == 0 && err == nil
	return err
}

func (b *blockedReturns) follow(waits []returns.Wait, now time.Time) []pgstore.BlockedReturns {
	since, sums := map[reservation.Ref]time.Time{}, map[pgstore.BlockedReturns]pgstore.BlockedReturns{}
	for _, w := range waits {
		if w.Reason == returns.ReasonGrace || w.Reason == returns.ReasonDue { // by the settings, nothing is in their way
			continue
		}
		for _, id := range w.IDs {
			ref := reservation.Ref{Scope: w.Scope, ID: id}
			since[ref] = cmp.Or(b.since[ref], now)
			waited := now.Sub(since[ref])
			if waited < pass.LongWait {
				continue
			}
			key := pgstore.BlockedReturns{Reason: string(w.Reason), Sale: w.Scope.VersionID()}
			sum := cmp.Or(sums[key], key)
			sum.Units, sum.Longest = sum.Units+1, max(sum.Longest, waited)
			sums[key] = sum
		}
	}
	b.since = since
	b.addInherited(sums, waits, now)
	return slices.SortedFunc(maps.Values(sums), func(x, y pgstore.BlockedReturns) int {
		return cmp.Or(cmp.Compare(x.Reason, y.Reason), cmp.Compare(x.Sale.String(), y.Sale.String()))
	})
}

// addInherited keeps the previous leader's entries for as long as orders of their sale wait for the same reason.
func (b *blockedReturns) addInherited(sums map[pgstore.BlockedReturns]pgstore.BlockedReturns, waits []returns.Wait, now time.Time) {
	waiting := map[pgstore.BlockedReturns]int{}
	for _, w := range waits {
		waiting[pgstore.BlockedReturns{Reason: string(w.Reason), Sale: w.Scope.VersionID()}] += len(w.IDs)
	}
	elapsed := now.Sub(b.inheritedAt)
	var kept []pgstore.BlockedReturns
	for _, old := range b.inherited {
		key := pgstore.BlockedReturns{Reason: old.Reason, Sale: old.Sale}
		presumed := 0
		if elapsed < b.startup+pass.LongWait {
			presumed = waiting[key]
		}
		if elapsed < b.startup {
			presumed += waiting[pgstore.BlockedReturns{Reason: string(returns.ReasonGrace), Sale: old.Sale}]
		}
		if units := max(sums[key].Units, min(presumed, old.Units)); units > 0 {
			sums[key] = pgstore.BlockedReturns{Reason: old.Reason, Sale: old.Sale, Units: units, Longest: old.Longest + elapsed}
			kept = append(kept, old)
		}
	}
	b.inherited = kept
}

func unitsBySale(blocked []pgstore.BlockedReturns) map[reservation.VersionID]int64 {
	units := map[reservation.VersionID]int64{}
	for _, b := range blocked {
		units[b.Sale] += int64(b.Units)
	}
	return units
}
