package counting

import (
	"context"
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
		text += ": the scope was registered but never confirmed, run `reconciler scope create` again"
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
			if missing := MissingNumbers(reply.Stock); len(missing) > 0 {
				s.Fail(SourceRedis, s.lacks(missing))
			}
		}
	}
}

// MissingNumbers names what a stock lacks.
func MissingNumbers(s Stock) []string {
	var missing []string
	for _, f := range []struct {
		name  string
		value int64
	}{{"stock.initial", s.Initial}, {"stock.available", s.Available}, {"stock.reserved", s.Reserved}} {
		if f.value == Missing {
			missing = append(missing, f.name)
		}
	}
	if len(missing) == 3 {
		return []string{"stock"}
	}
	return missing
}

// finished is F of the package comment: the units whose reservations have left
// reservation_expiry.
func (s Stock) finished() int64 { return s.Reserved - s.Expiry }
