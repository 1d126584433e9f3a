package reconcile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/counting"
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
		case s.Stock == nil || len(counting.MissingNumbers(*s.Stock)) > 0:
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
func invariant(scope reservation.Scope, stock Stock) (c contradiction, broken bool) {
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
	out := make([]contradiction, 0, len(k.unregistered)+len(k.Strays))
	for _, s := range k.unregistered {
		out = append(out, contradiction{
			check: CheckUnregisteredScope, scope: s, cause: reservation.CauseOnSale,
			message: fmt.Sprintf("Redis holds version %d, and it is not registered: nothing reconciles or recovers it", s.Version),
			redis:   map[string]any{"activity_version": s.Version},
		})
	}
	for _, n := range k.Strays {
		scope := k.SKU.Scope(Version{Number: n.Version}, Bucket{ID: n.Bucket})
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
