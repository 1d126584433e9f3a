package counting

import (
	"context"
	"slices"
)

// versionFinder is what [Stocks] may offer beyond Unregistered: older versions too, with their buckets and starts.
type versionFinder interface {
	OtherVersions(ctx context.Context, sku SKU) ([]Version, error)
}

// findOtherVersions asks Redis for versions of the SKU that the registry lacks. An order without a version may
// belong to one of them, so "the only registered version" proves nothing before this has been asked. Call it after
// the orders were read: a version that opens later has none among them.
func (c *Counter) findOtherVersions(ctx context.Context, k *SKUReading) error {
	found, err := c.otherVersions(ctx, k.SKU)
	if err != nil {
		return &redisError{err}
	}
	for _, v := range found {
		if !slices.ContainsFunc(k.others, func(known Version) bool { return known.Number == v.Number }) {
			k.others = append(k.others, v)
		}
	}
	return nil
}

func (c *Counter) otherVersions(ctx context.Context, sku SKU) ([]Version, error) {
	if finder, ok := c.Stocks.(versionFinder); ok {
		return finder.OtherVersions(ctx, sku)
	}
	reply := c.Stocks.Unregistered(ctx, []SKU{sku})[0]
	versions := make([]Version, len(reply.Scopes))
	for i, s := range reply.Scopes {
		versions[i] = Version{Number: s.Version, Count: 1, Buckets: []Bucket{{}}}
	}
	return versions, reply.Err
}

// possibleVersions are those that an order without a version may belong to, the registered ones last.
func (k *SKUReading) possibleVersions() []Version { return slices.Concat(k.others, k.SKU.Versions) }

// hasOneVersion reports whether an order without a version can belong to one only.
func (k *SKUReading) hasOneVersion() bool { return len(k.SKU.Versions) == 1 && len(k.others) == 0 }
