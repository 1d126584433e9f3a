package client

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// saleOf returns the version of a SKU that is on sale. ctx ends the wait for a [RedisCatalog].
func (g *Gateway) saleOf(ctx context.Context, activityID, skuID string) (Sale, error) {
	if catalog, ok := g.source.(*RedisCatalog); ok {
		return catalog.sale(ctx, skuKey{activityID, skuID})
	}
	sale, err := g.source.Sale(activityID, skuID)
	if err == nil {
		err = g.validate(sale)
	}
	return sale, err
}

// prefetchSales starts the reads that the requests need, so that a batch does not wait once for each SKU.
func (g *Gateway) prefetchSales(requests []Request) {
	if catalog, ok := g.source.(*RedisCatalog); ok {
		for _, r := range requests {
			catalog.entry(skuKey{r.ActivityID, r.SKUID})
		}
	}
}

func (g *Gateway) validate(s Sale) error {
	if g.validSales {
		return nil
	}
	return s.validate()
}

// skuVersions is what the source knows of a SKU.
type skuVersions struct {
	onSale Sale
	err    error  // why no version is on sale
	all    []Sale // that it can address, in the order to search them
}

// versionsOf adds the SKU's other versions to the outcome of [Gateway.saleOf].
func (g *Gateway) versionsOf(activityID, skuID string, onSale Sale, err error) skuVersions {
	v := skuVersions{onSale: onSale, err: err}
	if source, ok := g.source.(VersionSource); ok {
		v.all = source.Versions(activityID, skuID)
	}
	for _, sale := range v.all {
		if err := g.validate(sale); err != nil {
			return skuVersions{err: err}
		}
	}
	if err == nil && !slices.ContainsFunc(v.all, v.sells) {
		v.all = append([]Sale{onSale}, v.all...)
	}
	return v
}

func (v skuVersions) sells(s Sale) bool { return v.err == nil && s.Version == v.onSale.Version }

// undecided reports whether the source cannot tell which version is on sale.
func (v skuVersions) undecided() bool { return v.err != nil && !errors.Is(v.err, ErrNotOnSale) }

// newest is the first bucket of the highest version. There must be one.
func (v skuVersions) newest() reservation.Scope {
	newest := v.all[0]
	for _, sale := range v.all {
		if sale.Version > newest.Version {
			newest = sale
		}
	}
	return newest.scope(0)
}

// retained reports whether a version's keys should still exist: its retention is not known to have passed.
func (g *Gateway) retained(s Sale) bool {
	until := s.RetentionUntil
	if until.IsZero() {
		until = g.retentions.of(s)
	}
	return until.IsZero() || time.Now().Before(until)
}

// keepRetention is how long after a sale's retention the gateway still remembers it.
const keepRetention = 30 * 24 * time.Hour

// retentions remembers the retention times that the gateway has read, because they expire with the keys.
type retentions struct {
	mu      sync.RWMutex
	until   map[reservation.Scope]time.Time // by first bucket
	pruneAt int                             // number of entries
}

func (r *retentions) of(s Sale) time.Time {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.until[s.scope(0)]
}

func (r *retentions) remember(s Sale, until time.Time) {
	if r.of(s).Equal(until) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.until == nil {
		r.until = map[reservation.Scope]time.Time{}
	}
	if len(r.until) >= r.pruneAt {
		maps.DeleteFunc(r.until, func(_ reservation.Scope, until time.Time) bool { return time.Since(until) > keepRetention })
		r.pruneAt = 2 * len(r.until)
	}
	r.until[s.scope(0)] = until
}
