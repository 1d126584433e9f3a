package monitor

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/probe"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/internal/telemetry"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// sizedAtOnce bounds the scopes whose keys one probe measures, at 260 commands each.
const sizedAtOnce = 8

// sampleScopes exports what the live scopes hold and how big their keys are.
func (m *Monitor) sampleScopes(ctx context.Context, scopes *stores.Scopes) error {
	registered, err := scopes.Registered(ctx)
	if err != nil {
		return err
	}
	snapshots := m.still.snapshots(ctx, registered, m.redis.Snapshots)
	now := time.Now()
	m.metrics.SetStock(m.stock(registered, snapshots, now))
	live := make([]reservation.Scope, 0, len(registered))
	for i, r := range registered {
		if !over(r, snapshots[i], now) {
			live = append(live, r.Scope)
		}
	}
	return errors.Join(m.measure(ctx, live), m.tellOfUnsold(ctx, registered, snapshots))
}

// over reports whether a scope's retention has passed. If its node does not tell the time, ours counts.
func over(r pgstore.RegisteredScope, snapshot redisstore.Snapshot, now time.Time) bool {
	if snapshot.Err != nil {
		return !r.RetentionUntil.After(now)
	}
	return stores.ConditionOf(r, snapshot) == stores.ScopeOver
}

// stock adds up the scopes, and remembers since when versions have been uneven.
func (m *Monitor) stock(registered []pgstore.RegisteredScope, snapshots []redisstore.Snapshot, now time.Time) telemetry.Stock {
	s := telemetry.Stock{States: map[string]int{
		string(lua.StatePrepared): 0, string(lua.StateActive): 0, string(lua.StatePaused): 0, string(lua.StateClosed): 0, "missing": 0, "absent": 0, "unreadable": 0,
	}}
	available := map[reservation.Scope][]int64{} // of the buckets on sale, by the version's bucket 0
	for i, snapshot := range snapshots {
		switch {
		case over(registered[i], snapshot, now):
			continue
		case snapshot.Err != nil:
			s.States["unreadable"]++
			continue
		case stores.ConditionOf(registered[i], snapshot) == stores.ScopeMissing:
			s.States["missing"]++
			continue
		case !snapshot.Configured():
			s.States["absent"]++
			continue
		}
		s.States[string(snapshot.State)]++
		if snapshot.Available == 0 {
			s.SoldOut++
		}
		if snapshot.Initial != snapshot.Available+snapshot.Reserved {
			s.Deviating++
		}
		if snapshot.State != lua.StateActive || snapshot.TimeMS >= registered[i].EndsAt.UnixMilli() {
			continue
		}
		version := registered[i].Scope
		version.Bucket = 0
		available[version] = append(available[version], snapshot.Available)
	}
	for version, buckets := range available {
		spread := probe.SpreadOf(buckets)
		s.MostVariance, s.MostSpread = max(s.MostVariance, spread.Variance), max(s.MostSpread, spread.Max-spread.Min)
		if spread.Min > 0 || spread.Max == 0 {
			delete(m.uneven, version)
			continue
		}
		if _, known := m.uneven[version]; !known {
			m.uneven[version] = now
		}
		s.SoldOutUneven = max(s.SoldOutUneven, now.Sub(m.uneven[version]))
	}
	maps.DeleteFunc(m.uneven, func(version reservation.Scope, _ time.Time) bool { return available[version] == nil })
	return s
}

// measure sizes the keys of the next few scopes, and exports the largest known sizes.
func (m *Monitor) measure(ctx context.Context, scopes []reservation.Scope) error {
	live := make(map[reservation.Scope]bool, len(scopes))
	for _, scope := range scopes {
		live[scope] = true
	}
	maps.DeleteFunc(m.sizes, func(scope reservation.Scope, _ probe.KeySizes) bool { return !live[scope] })
	var errs []error
	for _, k := range m.redis.KeySizes(ctx, m.turn(scopes)) {
		if k.Err != nil {
			if !redisstore.Damaged(k.Err) { // workers and comparisons report damage
				errs = append(errs, k.Err)
			}
			continue
		}
		m.rates[k.Scope] = k.RequestRate(m.sizes[k.Scope])
		m.sizes[k.Scope] = k
	}
	maps.DeleteFunc(m.rates, func(scope reservation.Scope, _ float64) bool { return !live[scope] })
	keys := telemetry.Keys{Skew: 1}
	for scope, k := range m.sizes {
		keys.MaxFields, keys.Skew = max(keys.MaxFields, k.MaxFields()), max(keys.Skew, k.Skew())
		keys.Pending, keys.Expiry = max(keys.Pending, k.Pending), max(keys.Expiry, k.Expiry)
		keys.ShardBytes, keys.PendingBytes = max(keys.ShardBytes, k.ShardBytes), max(keys.PendingBytes, k.PendingBytes)
		keys.ExpiryBytes, keys.HottestRate = max(keys.ExpiryBytes, k.ExpiryBytes), max(keys.HottestRate, m.rates[scope])
	}
	m.metrics.SetKeys(keys)
	return errors.Join(errs...)
}

// turn returns the next few scopes, round robin.
func (m *Monitor) turn(scopes []reservation.Scope) []reservation.Scope {
	if len(scopes) <= sizedAtOnce {
		return scopes
	}
	begin := slices.Index(scopes, m.after) + 1 // from the first, if it has gone
	next := make([]reservation.Scope, sizedAtOnce)
	for i := range next {
		next[i] = scopes[(begin+i)%len(scopes)]
	}
	m.after = next[len(next)-1]
	return next
}
