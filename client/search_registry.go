package client

import (
	"context"
	"slices"

	"github.com/seckill/reconciler/internal/stores/pgstore/claims"
	"github.com/seckill/reconciler/reservation"
)

// consultRegistry asks PostgreSQL what Redis has lost or let expire: the retention of the version on sale and, for a
// [RedisCatalog], the versions themselves. It reports whether another search may end differently.
func (g *Gateway) consultRegistry(ctx context.Context, q Query, v skuVersions) (_ skuVersions, learned bool) {
	catalog, readsRedis := g.source.(*RedisCatalog)
	lacksVersions := readsRedis && v.undecided()
	undated := slices.DeleteFunc(slices.Clone(v.all), func(s Sale) bool {
		return v.ageOf(s) != onSale || !g.retentions.until(s.key()).IsZero()
	})
	if g.o.Orders == nil || !lacksVersions && len(undated) == 0 {
		return v, false
	}
	registered, err := g.readRegistry(ctx, q)
	if err != nil || len(registered) == 0 { // the lookup stays busy, also on a schema before release 0.7.0
		return v, false
	}
	for _, r := range registered {
		if key := (saleKey{r.ActivityID, r.SKUID, r.Version}); g.retentions.until(key).IsZero() {
			g.retentions.remember(key, r.RetentionUntil)
		}
	}
	if lacksVersions {
		activity, _ := catalog.activity(q.ActivityID)
		return v.withRegistered(activity, registered)
	}
	return v, slices.ContainsFunc(undated, func(s Sale) bool { return !g.retentions.retained(s) })
}

// registryRead is one lookup's part in a shared read of a SKU's versions.
type registryRead struct {
	sku      skuKey
	versions []reservation.Version // shared with the other lookups
	err      error
}

// readRegistry shares its query with concurrent lookups. A cached answer could lack the version in which a buyer has won.
func (g *Gateway) readRegistry(ctx context.Context, q Query) ([]reservation.Version, error) {
	r := &registryRead{sku: skuKey{q.ActivityID, q.SKUID}}
	if err := g.registryReads.do(ctx, q.ActivityID+":"+q.SKUID, r, 1, g.o.Timeout); err != nil {
		return nil, err
	}
	return r.versions, r.err
}

// queryRegistry answers the reads of one SKU.
func (g *Gateway) queryRegistry(ctx context.Context, reads ...*registryRead) {
	ctx, cancel := context.WithTimeout(ctx, g.o.Timeout)
	defer cancel()
	var versions []reservation.Version
	err := g.beginQuery(ctx)
	if err == nil {
		defer g.endQuery()
		versions, err = claims.Versions(ctx, g.o.Orders, reads[0].sku.activityID, reads[0].sku.skuID)
	}
	for _, r := range reads {
		r.versions, r.err = versions, err
	}
}

// withRegistered adds the versions that only the registry knows, unless one of them cannot be addressed.
func (v skuVersions) withRegistered(a Activity, registered []reservation.Version) (_ skuVersions, ok bool) {
	for _, r := range registered {
		sale := a.sale(r.SKUID, r.Version, r.Buckets)
		if sale.validate() != nil {
			return v, false
		}
		if !slices.ContainsFunc(v.all, func(s Sale) bool { return s.Version == r.Version }) {
			v.all = append(v.all, sale)
		}
	}
	v.complete = true
	return v, true
}
