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
	sku    SKU
	scopes []*scopeReading // in the order of the registry
	byName map[reservation.Scope]*scopeReading

	ordersRead   bool                // all orders of the SKU were counted
	versionsRead bool                // Redis was searched for unregistered versions
	strays       []OrderCount        // orders of versions and buckets that are not registered
	unregistered []reservation.Scope // versions that Redis holds and that are not registered
	straysUnread Incomplete          // why the search for strays failed

	versionless bool // Redis had to be asked for the versions of orders

	sold map[int64]soldReading // by version, where stock_evidence has a row

	books      map[int64]transfer.Books // of the versions that have transfers, by number
	unread     map[int64]bool           // versions whose transfers could not be read
	stuckAfter time.Duration            // for how long a pair of transfers may be unequal
}

// straysRead reports whether both sides were searched for strays: versions and buckets that the registry
// lacks.
func (k *skuReading) straysRead() bool { return k.ordersRead && k.versionsRead }

// failStrays records the first reason why the search for strays failed. The registered scopes are still
// compared.
func (k *skuReading) failStrays(source string, err error) {
	if k.straysUnread.Source == "" {
		name := Scope{ActivityID: k.sku.ActivityID, SKUID: k.sku.SKUID}
		for _, v := range k.sku.Versions {
			name.Version = max(name.Version, v.Number)
		}
		k.straysUnread = Incomplete{
			Source: source, Scope: &name, ofSKU: true,
			Reason: oneLine(fmt.Sprintf("cannot search a:%s:s:%s for unregistered scopes: %v", k.sku.ActivityID, k.sku.SKUID, err)),
		}
	}
}

// scopeReading is what one round read of a scope.
type scopeReading struct {
	scope   reservation.Scope
	version Version
	bucket  Bucket
	asked   bool // has a row in the report
	full    bool // to be read in this round
	sibling bool // only its stock is read, for the version's sum

	stock       *Stock // the newest, nil when it was not read
	state       string // of meta
	retentionMS int64
	nowMS       int64
	malformed   string // why the stock cannot be used
	missing     []string
	failures    []Incomplete
	moved       bool // the numbers changed while they were read
	wentBack    bool // they changed as only a failover changes them, so the count is void

	counted   bool // the numbers below are there
	active    int64
	cancelled int64
	holding   int64 // inactive orders whose reservation holds a unit
	met       int64 // orders that are still in reservation_expiry
	lo, hi    int64 // the deviation lies between, both included

	unplaced       unplaced // left out of these numbers
	unplacedInWalk unplaced

	soldCompared bool // the counter of the version's sold units was there
}

// fail makes the scope incomplete. It keeps the first reason of each source.
func (s *scopeReading) fail(source, reason string) {
	for _, f := range s.failures {
		if f.Source == source {
			return
		}
	}
	name := jsonScope(s.scope)
	s.failures = append(s.failures, Incomplete{Source: source, Scope: &name, Reason: oneLine(reason)})
}

func (s *scopeReading) failed() bool { return len(s.failures) > 0 }

// take keeps the newest stock, and notes whether it changed.
func (s *scopeReading) take(stock Stock) {
	if s.stock != nil && *s.stock != stock {
		s.moved = true
	}
	s.stock = &stock
}

// reader reads the numbers of scopes.
type reader struct {
	registry Registry
	stocks   Stocks
	members  Members // nil: hashes alone tell the versions of orders that name none
	orders   Orders
	needs    needs
	batch    int
	tries    int

	authority Authority // nil: not asked

	transfers  *transfer.Reader // nil: no transfers are read
	stuckAfter time.Duration
	journalled []transfer.Version // the versions that have transfers, as the round began
	journalErr error              // why they could not be listed
}

func (r *Reconciler) reader(n needs, o Options) *reader {
	return &reader{
		registry: r.Registry, stocks: r.Stocks, members: r.Members, orders: r.Orders, authority: r.Authority, transfers: r.Transfers, needs: n,
		batch: orDefault(o.Batch, defaultBatch), tries: orDefault(o.Tries, defaultTries), stuckAfter: orDefault(o.StuckAfter, defaultStuckAfter),
	}
}

// read fills the reading of one SKU. Errors go into the scopes' failures, so one scope never stops the others.
func (r *reader) read(ctx context.Context, k *skuReading, strays bool) {
	if !r.readAuthority(ctx, k) {
		return
	}
	full := k.where(func(s *scopeReading) bool { return s.full })
	if r.needs.config {
		r.readFields(ctx, full)
	}
	r.readBooks(ctx, k)
	// Scopes with missing fields are not compared, but the report shows what is left of their stock.
	r.readStocks(ctx, k.where(func(s *scopeReading) bool { return s.sibling || len(s.missing) > 0 }))
	if !r.needs.orders {
		r.readStocks(ctx, readable(full))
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
	r.countUntilExact(ctx, k, open, strays)
	compared := k.soldCompared()
	for _, s := range full {
		s.soldCompared = compared
	}
}

func (r *reader) countUntilExact(ctx context.Context, k *skuReading, open []*scopeReading, strays bool) {
	for try := 0; try < r.tries && (try == 0 || len(open) > 0); try++ {
		r.compare(ctx, k, open, strays && try == 0)
		open = slices.DeleteFunc(slices.Clone(open), func(s *scopeReading) bool { return !s.inexact() })
	}
	for _, s := range open {
		if s.wentBack {
			s.fail(SourceRedis, "the stock went back in time while it was read, as in a failover")
		}
	}
}

// readUnregistered finds versions that Redis holds and the registry lacks, as after a restore of PostgreSQL.
func (r *reader) readUnregistered(ctx context.Context, k *skuReading) {
	reply := r.stocks.Unregistered(ctx, []SKU{k.sku})[0]
	k.unregistered, k.versionsRead = reply.Scopes, reply.Err == nil
	if reply.Err != nil {
		k.failStrays(SourceRedis, reply.Err)
	}
}

// inexact reports whether another count could tell the deviation better.
func (s *scopeReading) inexact() bool { return !s.failed() && (s.wentBack || s.counted && s.lo < s.hi) }

func (k *skuReading) where(keep func(*scopeReading) bool) []*scopeReading {
	return slices.DeleteFunc(slices.Clone(k.scopes), func(s *scopeReading) bool { return !keep(s) })
}

func names(scopes []*scopeReading) []reservation.Scope {
	out := make([]reservation.Scope, len(scopes))
	for i, s := range scopes {
		out[i] = s.scope
	}
	return out
}

func (r *reader) readFields(ctx context.Context, scopes []*scopeReading) {
	if len(scopes) == 0 {
		return
	}
	for i, reply := range r.stocks.MissingFields(ctx, names(scopes)) {
		s := scopes[i]
		switch {
		case reply.Err != nil:
			s.fail(SourceRedis, reply.Err.Error())
		case len(reply.Missing) > 0:
			s.missing = reply.Missing
			s.fail(SourceRedis, s.lacks(reply.Missing))
		}
	}
}

// lacks describes missing keys or fields.
func (s *scopeReading) lacks(missing []string) string {
	text := strings.Join(missing, ", ") + " missing"
	if !s.bucket.Confirmed {
		text += ": the scope was registered but never confirmed, run `reconciler scope create` again"
	}
	return text
}

// readStocks reads the numbers of scopes, each at one instant.
func (r *reader) readStocks(ctx context.Context, scopes []*scopeReading) {
	if len(scopes) == 0 {
		return
	}
	for i, reply := range r.stocks.Stocks(ctx, names(scopes)) {
		s := scopes[i]
		switch {
		case reply.Err != nil:
			s.fail(SourceRedis, reply.Err.Error())
		case reply.Malformed != "":
			s.malformed = reply.Malformed
			s.fail(SourceRedis, reply.Malformed)
		default:
			s.take(reply.Stock)
			s.state, s.retentionMS, s.nowMS = reply.State, reply.RetentionMS, reply.NowMS
			if missing := reply.missing(); len(missing) > 0 {
				s.fail(SourceRedis, s.lacks(missing))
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
		s.fail(source, err.Error())
	}
}

func readable(scopes []*scopeReading) []*scopeReading {
	return slices.DeleteFunc(slices.Clone(scopes), (*scopeReading).failed)
}

// ownerOf returns the scope of an order, or nil if that scope is not read. ok is false if the version is
// unknown: see [reader.findVersions].
func (k *skuReading) ownerOf(o Order) (owner *scopeReading, ok bool) {
	version, ok := k.versionOf(o.Version)
	if !ok {
		return nil, false
	}
	return k.byName[k.sku.scope(version, Bucket{ID: k.bucketOf(o, version)})], true
}

// versionOf resolves an order's version; false when it names none and there
// are several.
func (k *skuReading) versionOf(number int64) (Version, bool) {
	if number < 0 {
		if len(k.sku.Versions) != 1 {
			return Version{}, false
		}
		return k.sku.Versions[0], true
	}
	for _, v := range k.sku.Versions {
		if v.Number == number {
			return v, true
		}
	}
	return Version{Number: number, Count: 1}, true
}

func (v Version) registered(bucket int64) bool {
	return slices.ContainsFunc(v.Buckets, func(b Bucket) bool { return b.ID == bucket })
}

// readAuthority fails the scopes that must not be compared with this PostgreSQL. It returns false if that is
// the whole SKU.
func (r *reader) readAuthority(ctx context.Context, k *skuReading) bool {
	if r.authority == nil || len(k.scopes) == 0 {
		return true
	}
	unknown, err := r.authority.Decides(ctx, names(k.scopes))
	if err != nil {
		failAll(k.scopes, SourcePostgres, err)
		k.failStrays(SourcePostgres, err)
		return false
	}
	for i, err := range unknown {
		if err != nil {
			k.scopes[i].fail(SourceRedis, err.Error())
		}
	}
	return true
}

// closed reports whether the version is closed, by either side.
func (s *scopeReading) closed() bool { return s.state == "CLOSED" || s.bucket.State == "CLOSED" }

func (s *scopeReading) differs(later *scopeReading) bool {
	return (s.stock != nil && later.stock != nil && *s.stock != *later.stock) ||
		(s.counted && later.counted && (s.active != later.active || s.cancelled != later.cancelled))
}

type skuName struct{ activityID, skuID string }

func (k *skuReading) name() skuName { return skuName{k.sku.ActivityID, k.sku.SKUID} }
