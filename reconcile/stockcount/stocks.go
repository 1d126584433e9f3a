package stockcount

import (
	"context"
	"slices"
	"strings"
)

// ReadFields fails the scopes that lack a field of meta or stock.
func (c *Counter) ReadFields(ctx context.Context, scopes []*ScopeReading) {
	if len(scopes) == 0 {
		return
	}
	for i, reply := range c.Stocks.MissingFields(ctx, names(scopes)) {
		s := scopes[i]
		switch {
		case reply.Err != nil:
			s.Fail(SourceRedis, reply.Err.Error())
		case len(reply.Missing) > 0:
			s.Missing = reply.Missing
			s.Fail(SourceRedis, s.lacks(reply.Missing))
		}
	}
}

// lacks describes missing keys or fields.
func (s *ScopeReading) lacks(missing []string) string {
	text := strings.Join(missing, ", ") + " missing"
	if !s.Bucket.Confirmed {
		text += ": the scope was registered but never confirmed, run `reconciler sale create` again"
	}
	return text
}

// ReadStocks reads the numbers of scopes, each at one instant.
func (c *Counter) ReadStocks(ctx context.Context, scopes []*ScopeReading) {
	if len(scopes) == 0 {
		return
	}
	for i, reply := range c.Stocks.Stocks(ctx, names(scopes)) {
		s := scopes[i]
		switch {
		case reply.Err != nil:
			s.Fail(SourceRedis, reply.Err.Error())
		case reply.Malformed != "":
			s.Malformed = reply.Malformed
			s.Fail(SourceRedis, reply.Malformed)
		default:
			s.take(reply.Stock)
			s.State, s.RetentionMS, s.NowMS = reply.State, reply.RetentionMS, reply.NowMS
			if reply.Lost() {
				s.Fail(SourceRedis, s.lacks([]string{"stock"}))
			}
		}
	}
}

// finished is F of the package comment: the units whose reservations have left
// reservation_expiry.
func (s Stock) finished() int64 { return s.Reserved - s.Expiry }

// findOtherVersions asks Redis for versions of the SKU that the registry lacks. An order without a version may
// belong to one of them, so "the only registered version" proves nothing before this has been asked. Call it after
// the orders were read: a version that opens later has none among them.
func (c *Counter) findOtherVersions(ctx context.Context, k *SKUReading) error {
	return c.findOthersOfAll(ctx, []*SKUReading{k})[k]
}

// findOthersOfAll is [Counter.findOtherVersions] for SKUs that share the round trips.
func (c *Counter) findOthersOfAll(ctx context.Context, all []*SKUReading) (failed map[*SKUReading]error) {
	if len(all) == 0 {
		return nil
	}
	skus := make([]SKU, len(all))
	for i, k := range all {
		skus[i] = k.SKU
	}
	failed = map[*SKUReading]error{}
	found, errs := c.Stocks.OtherVersions(ctx, skus)
	for i, k := range all {
		if errs[i] != nil {
			failed[k] = &redisError{errs[i]}
			continue
		}
		for _, v := range found[i] {
			if !slices.ContainsFunc(k.others, func(known Version) bool { return known.Number == v.Number }) {
				k.others = append(k.others, v)
			}
		}
	}
	return failed
}

// possibleVersions are those that an order without a version may belong to, the registered ones last.
func (k *SKUReading) possibleVersions() []Version { return slices.Concat(k.others, k.SKU.Versions) }

// hasOneVersion reports whether an order without a version can belong to one only.
func (k *SKUReading) hasOneVersion() bool { return len(k.SKU.Versions) == 1 && len(k.others) == 0 }
