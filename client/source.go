package client

import (
	"context"
	"errors"
	"slices"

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

	complete bool // all includes the registry's versions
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
