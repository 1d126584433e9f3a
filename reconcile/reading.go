package reconcile

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// skuReading is what one round read of a SKU.
type skuReading struct {
	SKU    SKU
	Scopes []*scopeReading // in the order of the registry
	ByName map[reservation.Scope]*scopeReading

	OrdersRead   bool                // all orders of the SKU were counted
	versionsRead bool                // Redis was searched for unregistered versions
	Strays       []OrderCount        // orders of versions and buckets that are not registered
	unregistered []reservation.Scope // versions that Redis holds and that are not registered
	StraysUnread Incomplete          // why the search for strays failed

	Versionless bool // Redis had to be asked for the versions of orders

	Sold map[int64]soldReading // by version, where stock_evidence has a row

	books      map[int64]transfer.Books // of the versions that have transfers, by number
	unread     map[int64]bool           // versions whose transfers could not be read
	stuckAfter time.Duration            // for how long a pair of transfers may be unequal
}

// straysRead reports whether both sides were searched for strays: versions and buckets that the registry
// lacks.
func (k *skuReading) straysRead() bool { return k.OrdersRead && k.versionsRead }

// FailStrays records the first reason why the search for strays failed. The registered scopes are still
// compared.
func (k *skuReading) FailStrays(source string, err error) {
	if k.StraysUnread.Source == "" {
		name := Scope{ActivityID: k.SKU.ActivityID, SKUID: k.SKU.SKUID}
		for _, v := range k.SKU.Versions {
			name.Version = max(name.Version, v.Number)
		}
		k.StraysUnread = Incomplete{
			Source: source, Scope: &name, ofSKU: true,
			Reason: oneLine(fmt.Sprintf("cannot search a:%s:s:%s for unregistered scopes: %v", k.SKU.ActivityID, k.SKU.SKUID, err)),
		}
	}
}

// scopeReading is what one round read of a scope.
type scopeReading struct {
	Scope   reservation.Scope
	Version Version
	Bucket  Bucket
	Asked   bool // has a row in the report
	Full    bool // to be read in this round
	Sibling bool // only its stock is read, for the version's sum

	Stock       *Stock // the newest, nil when it was not read
	State       string // of meta
	RetentionMS int64
	NowMS       int64
	Malformed   string // why the stock cannot be used
	Missing     []string
	Failures    []Incomplete
	Moved       bool // the numbers changed while they were read
	wentBack    bool // they changed as only a failover changes them, so the count is void

	Counted   bool // the numbers below are there
	Active    int64
	Cancelled int64
	Holding   int64 // inactive orders whose reservation holds a unit
	Met       int64 // orders that are still in reservation_expiry
	Lo, Hi    int64 // the deviation lies between, both included

	Unplaced       unplaced // left out of these numbers
	UnplacedInWalk unplaced

	SoldCompared bool // the counter of the version's sold units was there
}

// Fail makes the scope incomplete. It keeps the first reason of each source.
func (s *scopeReading) Fail(source, reason string) {
	for _, f := range s.Failures {
		if f.Source == source {
			return
		}
	}
	name := jsonScope(s.Scope)
	s.Failures = append(s.Failures, Incomplete{Source: source, Scope: &name, Reason: oneLine(reason)})
}

func (s *scopeReading) Failed() bool { return len(s.Failures) > 0 }

// take keeps the newest stock, and notes whether it changed.
func (s *scopeReading) take(stock Stock) {
	if s.Stock != nil && *s.Stock != stock {
		s.Moved = true
	}
	s.Stock = &stock
}

// reader reads the numbers of scopes.
type reader struct {
	Registry Registry
	Stocks   Stocks
	Members  Members // nil: hashes alone tell the versions of orders that name none
	Orders   Orders
	needs    needs
	batch    int
	tries    int

	Authority Authority // nil: not asked

	transfers  *transfer.Reader // nil: no transfers are read
	stuckAfter time.Duration
	journalled []transfer.Version // the versions that have transfers, as the round began
	journalErr error              // why they could not be listed
}

func (r *Reconciler) reader(n needs, o Options) *reader {
	return &reader{
		Registry: r.Registry, Stocks: r.Stocks, Members: r.Members, Orders: r.Orders, Authority: r.Authority, transfers: r.Transfers, needs: n,
		batch: orDefault(o.Batch, defaultBatch), tries: orDefault(o.Tries, defaultTries), stuckAfter: orDefault(o.StuckAfter, defaultStuckAfter),
	}
}

// read fills the reading of one SKU. Errors go into the scopes' failures, so one scope never stops the others.
func (r *reader) read(ctx context.Context, k *skuReading, strays bool) {
	if !r.ReadAuthority(ctx, k) {
		return
	}
	full := k.where(func(s *scopeReading) bool { return s.Full })
	if r.needs.config {
		r.ReadFields(ctx, full)
	}
	r.readBooks(ctx, k)
	// Scopes with missing fields are not compared, but the report shows what is left of their stock.
	r.ReadStocks(ctx, k.where(func(s *scopeReading) bool { return s.Sibling || len(s.Missing) > 0 }))
	if !r.needs.orders {
		r.ReadStocks(ctx, readable(full))
	}
	if strays {
		r.readUnregistered(ctx, k)
	}
	if !r.needs.orders && !strays {
		return
	}
	var open []*scopeReading
	if r.needs.orders {
		open = full
	}
	r.Count(ctx, k, open, strays)
	compared := k.soldCompared()
	for _, s := range full {
		s.SoldCompared = compared
	}
}

func (r *reader) Count(ctx context.Context, k *skuReading, open []*scopeReading, strays bool) {
	for try := 0; try < r.tries && (try == 0 || len(open) > 0); try++ {
		r.compare(ctx, k, open, strays && try == 0)
		open = slices.DeleteFunc(slices.Clone(open), func(s *scopeReading) bool { return !s.inexact() })
	}
	for _, s := range open {
		if s.wentBack {
			s.Fail(SourceRedis, "the stock went back in time while it was read, as in a failover")
		}
	}
}

// readUnregistered finds versions that Redis holds and the registry lacks, as after a restore of PostgreSQL.
func (r *reader) readUnregistered(ctx context.Context, k *skuReading) {
	reply := r.Stocks.Unregistered(ctx, []SKU{k.SKU})[0]
	k.unregistered, k.versionsRead = reply.Scopes, reply.Err == nil
	if reply.Err != nil {
		k.FailStrays(SourceRedis, reply.Err)
	}
}

// inexact reports whether another count could tell the deviation better.
func (s *scopeReading) inexact() bool { return !s.Failed() && (s.wentBack || s.Counted && s.Lo < s.Hi) }

func (k *skuReading) where(keep func(*scopeReading) bool) []*scopeReading {
	return slices.DeleteFunc(slices.Clone(k.Scopes), func(s *scopeReading) bool { return !keep(s) })
}

func names(scopes []*scopeReading) []reservation.Scope {
	out := make([]reservation.Scope, len(scopes))
	for i, s := range scopes {
		out[i] = s.Scope
	}
	return out
}

func (r *reader) ReadFields(ctx context.Context, scopes []*scopeReading) {
	if len(scopes) == 0 {
		return
	}
	for i, reply := range r.Stocks.MissingFields(ctx, names(scopes)) {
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
func (s *scopeReading) lacks(missing []string) string {
	text := strings.Join(missing, ", ") + " missing"
	if !s.Bucket.Confirmed {
		text += ": the scope was registered but never confirmed, run `reconciler scope create` again"
	}
	return text
}

// ReadStocks reads the numbers of scopes, each at one instant.
func (r *reader) ReadStocks(ctx context.Context, scopes []*scopeReading) {
	if len(scopes) == 0 {
		return
	}
	for i, reply := range r.Stocks.Stocks(ctx, names(scopes)) {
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
			if missing := reply.missing(); len(missing) > 0 {
				s.Fail(SourceRedis, s.lacks(missing))
			}
		}
	}
}

func (s Stock) missing() []string {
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

func failAll(scopes []*scopeReading, source string, err error) {
	for _, s := range scopes {
		s.Fail(source, err.Error())
	}
}

func readable(scopes []*scopeReading) []*scopeReading {
	return slices.DeleteFunc(slices.Clone(scopes), (*scopeReading).Failed)
}

// OwnerOf returns the scope of an order, or nil if that scope is not read. ok is false if the version is
// unknown: see [reader.findVersions].
func (k *skuReading) OwnerOf(o Order) (owner *scopeReading, ok bool) {
	version, ok := k.versionOf(o.Version)
	if !ok {
		return nil, false
	}
	return k.ByName[k.SKU.Scope(version, Bucket{ID: k.bucketOf(o, version)})], true
}

// versionOf resolves an order's version; false when it names none and there
// are several.
func (k *skuReading) versionOf(number int64) (Version, bool) {
	if number < 0 {
		if len(k.SKU.Versions) != 1 {
			return Version{}, false
		}
		return k.SKU.Versions[0], true
	}
	for _, v := range k.SKU.Versions {
		if v.Number == number {
			return v, true
		}
	}
	return Version{Number: number, Count: 1}, true
}

func (v Version) registered(bucket int64) bool {
	return slices.ContainsFunc(v.Buckets, func(b Bucket) bool { return b.ID == bucket })
}

// ReadAuthority fails the scopes that must not be compared with this PostgreSQL. It returns false if that is
// the whole SKU.
func (r *reader) ReadAuthority(ctx context.Context, k *skuReading) bool {
	if r.Authority == nil || len(k.Scopes) == 0 {
		return true
	}
	unknown, err := r.Authority.Decides(ctx, names(k.Scopes))
	if err != nil {
		failAll(k.Scopes, SourcePostgres, err)
		k.FailStrays(SourcePostgres, err)
		return false
	}
	for i, err := range unknown {
		if err != nil {
			k.Scopes[i].Fail(SourceRedis, err.Error())
		}
	}
	return true
}

// Closed reports whether the version is closed, by either side.
func (s *scopeReading) Closed() bool { return s.State == "CLOSED" || s.Bucket.State == "CLOSED" }

func (s *scopeReading) Differs(later *scopeReading) bool {
	return (s.Stock != nil && later.Stock != nil && *s.Stock != *later.Stock) ||
		(s.Counted && later.Counted && (s.Active != later.Active || s.Cancelled != later.Cancelled))
}

type skuName struct{ activityID, skuID string }

func (k *skuReading) name() skuName { return skuName{k.SKU.ActivityID, k.SKU.SKUID} }
