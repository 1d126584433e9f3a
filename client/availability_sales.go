package client

import (
	"context"
	"maps"
	"slices"
	"time"
)

// salesToShow returns the version on sale of each SKU that has one.
func (g *Gateway) salesToShow(ctx context.Context, activityID string, skuIDs []string) map[string]Sale {
	if catalog, ok := g.source.(*RedisCatalog); ok {
		return catalog.salesToShow(ctx, g.page.unproven, activityID, skuIDs)
	}

	sales := map[string]Sale{}
	for _, id := range skuIDs {
		if sale, err := g.saleOf(ctx, activityID, id); err == nil {
			sales[id] = sale
		}
	}

	return sales
}

// withOwnLimits returns an empty catalog of the same sales, which has its own lane, and its own limits for made-up SKUs.
func (c *RedisCatalog) withOwnLimits() (*RedisCatalog, error) {
	other, err := newRedisCatalog(newCatalogLanes(c.lanes.redis, 1), c.keyOfAll, slices.Collect(maps.Values(c.activities)))
	if err != nil {
		return nil, err
	}

	return other, other.SetKeyPrefix(c.keyspace().String())
}

// salesToShow leaves the SKUs that c has not proven to another catalog. A page that lists tomorrow's SKUs would
// otherwise use up the reads that the first buyers of a new sale need.
func (c *RedisCatalog) salesToShow(ctx context.Context, unproven *RedisCatalog, activityID string, skuIDs []string) map[string]Sale {
	ctx, cancel := context.WithTimeout(ctx, pageTimeout)
	defer cancel()

	catalogs := map[skuKey]*RedisCatalog{}
	for _, id := range skuIDs {
		key := skuKey{activityID, id}
		catalogs[key] = unproven
		if c.cached(key).state.proven {
			catalogs[key] = c
		}
	}

	// The map's random order gives each SKU its chance while made-up ones use up the limits.
	var reads []<-chan struct{}
	for key, catalog := range catalogs {
		if ready := catalog.refreshForPage(key); ready != nil {
			reads = append(reads, ready)
		}
	}

	for _, ready := range reads {
		waitFor(ctx, ready)
	}

	sales := map[string]Sale{}
	for key, catalog := range catalogs {
		if state := catalog.cached(key).state; state.err == nil {
			sales[key.skuID] = state.onSale()
		}
	}

	return sales
}

// refreshForPage starts a read if one is due, and returns what to wait for, or nil. Unlike a purchase, a page can
// make do with a recent failure.
func (c *RedisCatalog) refreshForPage(key skuKey) <-chan struct{} {
	if time.Since(c.cached(key).readAt) < refreshAfter {
		return nil
	}

	return c.entry(key).ready
}
