package reconcile

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// missingConfig finds confirmed scopes whose keys are missing in Redis.
func missingConfig(k *skuReading) []contradiction {
	var out []contradiction
	for _, s := range k.Scopes {
		if len(s.Missing) == 0 || !s.Bucket.Confirmed {
			continue
		}
		out = append(out, contradiction{
			check: CheckConfigMissing, scope: s.Scope, cause: strings.Join(s.Missing, ","),
			message: "the scope is registered and was confirmed, but Redis has no " + strings.Join(s.Missing, ", "),
			redis:   map[string]any{"missing": s.Missing},
			pg:      map[string]any{"confirmed": true},
		})
	}
	return out
}

// brokenInvariant checks that initial = available + reserved, and that no number is negative.
func brokenInvariant(k *skuReading) []contradiction {
	var out []contradiction
	for _, s := range k.Scopes {
		if !s.Full {
			continue
		}
		c := contradiction{check: CheckInvariantBroken, scope: s.Scope}
		switch {
		case s.Malformed != "":
			c.cause, c.message = s.Malformed, s.Malformed
			c.redis = map[string]any{"malformed": s.Malformed}
		case s.Stock == nil || s.Stock.Lost():
			continue
		default:
			var broken bool
			if c, broken = invariant(s.Scope, *s.Stock); !broken {
				continue
			}
		}
		out = append(out, c)
	}
	return out
}

// invariant says what is wrong with a stock, if something is.
func invariant(scope reservation.Scope, stock stockcount.Stock) (c contradiction, broken bool) {
	c = contradiction{check: CheckInvariantBroken, scope: scope}
	difference := stock.Initial - stock.Available - stock.Reserved
	var negative []string
	names := []string{"initial", "available", "reserved", "released_total"}
	for i, n := range []int64{stock.Initial, stock.Available, stock.Reserved, stock.ReleasedTotal} {
		if n < 0 {
			negative = append(negative, names[i])
		}
	}
	switch {
	case difference != 0:
		c.cause, c.lo, c.hi = "sum", difference, difference
		c.message = fmt.Sprintf("initial %d is not available %d + reserved %d", stock.Initial, stock.Available, stock.Reserved)
	case len(negative) > 0:
		c.cause = "negative:" + strings.Join(negative, ",")
		c.message = strings.Join(negative, ", ") + " below zero"
	default:
		return c, false
	}
	c.redis = map[string]any{
		"initial": stock.Initial, "available": stock.Available, "reserved": stock.Reserved, "released_total": stock.ReleasedTotal,
	}
	return c, true
}

// countDrift finds scopes whose range of deviation excludes zero.
func countDrift(k *skuReading) []contradiction {
	var out []contradiction
	for _, s := range k.Scopes {
		if c, drifts := deviation(s); drifts {
			out = append(out, c)
		}
	}
	return out
}

func deviation(s *scopeReading) (c contradiction, drifts bool) {
	// Each order of an unknown version may account for one reserved unit.
	if !s.Counted || s.Failed() || (s.Lo <= s.Unplaced.Orders && s.Hi >= 0) {
		return c, false
	}
	what := "units are reserved by no reservation and no order"
	if s.Hi < 0 {
		what = "units have a reservation or an order and are not reserved"
	}
	return contradiction{
		check: CheckCountDrift, scope: s.Scope, cause: "deviation", lo: s.Lo, hi: s.Hi,
		message: fmt.Sprintf("deviation %+d: %s", s.Deviation(), what),
		redis: map[string]any{
			"reserved": s.Stock.Reserved, "reservation_expiry": s.Stock.Expiry,
			"deviation_min": s.Lo, "deviation_max": s.Hi,
		},
		pg: map[string]any{
			"active": s.Active, "cancelled": s.Cancelled, "cancelled_holding_a_unit": s.Holding, "still_in_reservation_expiry": s.Met,
		},
	}, true
}

// CauseOrdersNameIt is the cause of an unregistered scope that orders name and Redis does not hold.
const CauseOrdersNameIt = "orders"

// unregisteredScopes finds versions and buckets that orders name, or Redis holds, but the registry lacks.
func unregisteredScopes(k *skuReading) []contradiction {
	out := make([]contradiction, 0, len(k.unregistered)+len(k.Unregistered))
	for _, s := range k.unregistered {
		out = append(out, contradiction{
			check: CheckUnregisteredScope, scope: s, cause: reservation.CauseOnSale,
			message: fmt.Sprintf("Redis holds version %d, and it is not registered: nothing reconciles or recovers it", s.Version),
			redis:   map[string]any{"activity_version": s.Version},
		})
	}
	for _, n := range k.Unregistered {
		scope := k.SKU.Scope(stockcount.Version{Number: n.Version}, reservation.Bucket{ID: n.Bucket})
		if slices.Contains(k.unregistered, scope) { // already reported above
			continue
		}
		out = append(out, contradiction{
			check: CheckUnregisteredScope, scope: scope, cause: CauseOrdersNameIt,
			message: fmt.Sprintf("%d orders name a scope that is not registered: nothing reconciles or recovers it", n.Active+n.Cancelled+n.Unknown),
			pg:      map[string]any{"active": n.Active, "cancelled": n.Cancelled, "unknown_status": n.Unknown},
		})
	}
	return out
}

// retentionRisk is how long before its keys expire a scope should be fully decided.
const retentionRisk = 6 * time.Hour

// retentionRisks finds undecided reservations whose keys expire soon.
func retentionRisks(k *skuReading) []contradiction {
	var out []contradiction
	for _, s := range k.Scopes {
		if !s.Full || s.Stock == nil || s.Stock.Expiry == 0 || s.RetentionMS <= 0 || s.NowMS <= 0 {
			continue
		}
		left := time.Duration(s.RetentionMS-s.NowMS) * time.Millisecond
		if left > retentionRisk {
			continue
		}
		out = append(out, contradiction{
			check: CheckRetentionRisk, scope: s.Scope, cause: "undecided",
			message: fmt.Sprintf("%d reservations are undecided, and their keys expire in %s", s.Stock.Expiry, left.Round(time.Minute)),
			redis:   map[string]any{"reservation_expiry": s.Stock.Expiry, "retention_until_ms": s.RetentionMS},
		})
	}
	return out
}

// statesAhead maps a registered state to the earlier states that a Redis failover can bring back.
var statesAhead = map[string][]string{
	"ACTIVE": {"PREPARED"},
	"PAUSED": {"PREPARED", "ACTIVE"},
	"CLOSED": {"PREPARED", "ACTIVE", "PAUSED"},
}

// regressedStates finds scopes whose state differs between Redis and the registry. A failover or a restore has
// undone a change.
func regressedStates(k *skuReading) []contradiction {
	var out []contradiction
	for _, s := range k.Scopes {
		if !s.Full || s.State == "" || s.State == s.Bucket.State || setByOwner(s) {
			continue
		}
		c := contradiction{
			check: CheckStateRegressed, scope: s.Scope, cause: s.Bucket.State + ">" + s.State,
			message: fmt.Sprintf("the scope is %s in the registry and %s in Redis", s.Bucket.State, s.State),
			redis:   map[string]any{"state": s.State}, pg: map[string]any{"state": s.Bucket.State},
		}
		if !slices.Contains(statesAhead[s.Bucket.State], s.State) {
			c.cause = s.Bucket.State + "<" + s.State
			c.message += ": Redis is ahead, and the registry has lost the change or never noted it"
		}
		out = append(out, c)
	}
	return out
}
