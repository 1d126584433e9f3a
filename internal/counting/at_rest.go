package counting

import (
	"context"
	"slices"
)

// CountAtRest counts several SKUs in one snapshot of the orders, with the search for strays. It counts only those
// whose stocks stand still and whose reservation_expiry is empty both at A and at B, so that nothing is scanned.
//
// It returns the SKUs whose count is exact. The readings of the others are of no further use.
func (c *Counter) CountAtRest(ctx context.Context, skus []*SKUReading) (exact []*SKUReading, err error) {
	frozen, err := c.Orders.Freeze(ctx)
	if err != nil {
		return nil, err
	}
	defer frozen.Close()
	skus = c.atRest(ctx, skus)              // instant A
	if err := frozen.Fix(ctx); err != nil { // instant T
		return nil, err
	}
	for _, k := range c.atRest(ctx, skus) { // instant B
		once := c.newCount(k, k.Scopes, frozen)
		if err := once.countOrders(ctx, true); err != nil {
			return exact, err
		}
		if once.conclude(ctx, Readable(k.Scopes)); !k.restless() {
			exact = append(exact, k)
		}
	}
	return exact, nil
}

// atRest reads the stocks, and returns the SKUs that are still at rest.
func (c *Counter) atRest(ctx context.Context, skus []*SKUReading) []*SKUReading {
	c.ReadStocks(ctx, Readable(ScopesOf(skus)))
	return slices.DeleteFunc(slices.Clone(skus), (*SKUReading).restless)
}

func (k *SKUReading) restless() bool {
	return slices.ContainsFunc(k.Scopes, func(s *ScopeReading) bool { return s.Failed() || s.Moved || s.Stock.Expiry > 0 })
}

// ScopesOf lists the scopes of several SKUs.
func ScopesOf(skus []*SKUReading) (scopes []*ScopeReading) {
	for _, k := range skus {
		scopes = append(scopes, k.Scopes...)
	}
	return scopes
}
