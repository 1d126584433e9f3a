package counting

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/reservation"
)

// The faster reservation_expiry is read, the narrower the range of the deviation. So its scan does not wait for
// PostgreSQL. A short index is read whole before its orders are looked up, and a long one meanwhile.
const (
	LongIndex  = 2000 // members, over all scopes of a count
	pagesAhead = 32   // bounds the memory for a long one
)

// count compares the numbers of a SKU's scopes with one snapshot of the orders. The order of its reads
// matters: see "Data in motion" in the package comment, which also defines E, O and F.
type count struct {
	*Counter
	sku    *SKUReading
	orders Frozen
	scopes map[reservation.Scope]*tally

	byVersion map[int64]OrderCount // what was counted of each version
}

// tally is one scope's part of a count.
type tally struct {
	reading *ScopeReading
	before  Stock // at instant A
	after   Stock // at instant B

	active, cancelled, holding int64
	gaveBack                   bool                // a cancelled order holds no unit
	met                        map[string]struct{} // members of E with an active order
	uncertain                  map[string]struct{} // members of E whose order is not active
	unplaced                   Unplaced
}

// Count counts the scopes until their deviations are exact, or the tries are used up. With strays it also looks for
// orders of unregistered scopes.
func (c *Counter) Count(ctx context.Context, k *SKUReading, open []*ScopeReading, strays bool) {
	for try := 0; try < c.tries() && (try == 0 || len(open) > 0); try++ {
		c.compare(ctx, k, open, strays && try == 0)
		open = slices.DeleteFunc(slices.Clone(open), func(s *ScopeReading) bool { return !s.inexact() })
	}
	for _, s := range open {
		if s.wentBack {
			s.Fail(SourceRedis, "the stock went back in time while it was read, as in a failover")
		}
	}
}

// compare reads both sides once and narrows the scopes' ranges.
func (c *Counter) compare(ctx context.Context, k *SKUReading, scopes []*ScopeReading, strays bool) {
	scopes = Readable(scopes)
	frozen, err := c.Orders.Freeze(ctx)
	if err != nil {
		c.failOrders(k, scopes, strays, err)
		return
	}
	defer frozen.Close()
	c.ReadStocks(ctx, scopes) // instant A
	scopes = Readable(scopes)
	if len(scopes) == 0 && !strays {
		return
	}
	if err := frozen.Fix(ctx); err != nil { // instant T
		c.failOrders(k, scopes, strays, err)
		return
	}
	once := c.newCount(k, scopes, frozen)
	if err := once.readExpiry(ctx, scopes); err != nil { // and instant B
		c.failOrders(k, scopes, strays, err)
		return
	}
	if err := once.countOrders(ctx, strays); err != nil {
		c.failOrders(k, scopes, strays, err)
		return
	}
	once.conclude(ctx, Readable(scopes))
}

// newCount takes the scopes' stocks as those of instant A.
func (c *Counter) newCount(k *SKUReading, scopes []*ScopeReading, frozen Frozen) *count {
	once := &count{Counter: c, sku: k, orders: frozen, scopes: map[reservation.Scope]*tally{}, byVersion: map[int64]OrderCount{}}
	for _, s := range scopes {
		once.scopes[s.Scope] = &tally{
			reading: s, before: *s.Stock, met: map[string]struct{}{}, uncertain: map[string]struct{}{},
		}
	}
	return once
}

// conclude reads the stocks a last time where a cancelled order was found without its unit: it may have been
// returned after instant B.
func (c *count) conclude(ctx context.Context, scopes []*ScopeReading) {
	var again []*ScopeReading
	for _, s := range scopes {
		t := c.scopes[s.Scope]
		if t.after = *s.Stock; t.gaveBack {
			again = append(again, s)
		}
	}
	c.ReadStocks(ctx, again) // instant C
	for _, s := range Readable(scopes) {
		c.scopes[s.Scope].conclude()
	}
}

// failOrders records that the orders could not be read.
func (c *Counter) failOrders(k *SKUReading, scopes []*ScopeReading, strays bool, err error) {
	FailAll(scopes, SourceOf(err), err)
	if strays && !k.OrdersRead {
		k.FailStrays(SourceOf(err), err)
	}
}

// readExpiry reads reservation_expiry and looks up the orders of its members. The orders come from the snapshot,
// so it does not matter when they are read. A member that appears twice counts once.
func (c *count) readExpiry(ctx context.Context, scopes []*ScopeReading) error {
	var members int64
	for _, s := range scopes {
		members += s.Stock.Expiry
	}
	if members == 0 {
		// An index that is also empty after T needs no scan: this read is then its only page, and instant B.
		c.ReadStocks(ctx, scopes)
		scopes = slices.DeleteFunc(Readable(scopes), func(s *ScopeReading) bool { return s.Stock.Expiry == 0 })
	}
	pages := c.expiryPages(ctx, scopes)
	if members < LongIndex {
		pages = slices.Values(slices.Collect(pages))
	} else {
		pages = pass.ReadAhead(pages, pagesAhead)
	}
	for page := range pages {
		if err := c.match(ctx, page); err != nil {
			return err
		}
	}
	return nil
}

// expiryPages scans reservation_expiry, and then reads the stocks again. It changes only the scopes' stocks and
// failures, which match does not use.
func (c *count) expiryPages(ctx context.Context, scopes []*ScopeReading) iter.Seq[[]Ref] {
	return func(yield func([]Ref) bool) {
		requests := make([]PageRequest, 0, len(scopes))
		for _, s := range scopes {
			// Even if E was empty at A: the snapshot may hold orders that were reserved since.
			requests = append(requests, PageRequest{Scope: s.Scope, Limit: c.batch()})
		}
		var held []Ref
		for len(requests) > 0 {
			var members []Ref
			members, requests = c.nextMembers(ctx, requests)
			for held = append(held, members...); len(held) >= c.batch(); held = held[c.batch():] {
				if !yield(held[:c.batch()]) {
					return
				}
			}
		}
		c.ReadStocks(ctx, Readable(scopes)) // instant B
		if len(held) > 0 {
			yield(held)
		}
	}
}

// nextMembers reads one page for each request, and returns the requests for the pages that follow.
func (c *count) nextMembers(ctx context.Context, requests []PageRequest) (members []Ref, next []PageRequest) {
	for i, reply := range c.Stocks.ExpiryPages(ctx, requests) {
		scope := requests[i].Scope
		if reply.Err != nil {
			c.scopes[scope].reading.Fail(SourceRedis, reply.Err.Error())
			continue
		}
		members = slices.Grow(members, len(reply.IDs))
		for _, id := range reply.IDs {
			members = append(members, Ref{Scope: scope, ID: id})
		}
		if !reply.Cursor.End {
			next = append(next, PageRequest{Scope: scope, Cursor: reply.Cursor, Limit: c.batch()})
		}
	}
	return members, next
}

// match looks up the orders of index members.
func (c *count) match(ctx context.Context, page []Ref) error {
	ids := make([]string, 0, len(page))
	for _, m := range page {
		if reservation.ValidateID(m.ID) == nil { // other ids cannot have an order
			ids = append(ids, m.ID)
		}
	}
	orders, err := c.orders.Match(ctx, ids)
	if err != nil {
		return err
	}
	if len(orders) == 0 { // the usual case: a member leaves the index when its order is made
		return nil
	}
	here := make(map[Ref]struct{}, len(page))
	for _, m := range page {
		here[m] = struct{}{}
	}
	for _, o := range orders {
		if o.ActivityID == c.sku.SKU.ActivityID && o.SKUID == c.sku.SKU.SKUID {
			c.meet(o, here)
		}
	}
	return nil
}

// meet notes that an order's reservation is in the index. An order without a version belongs to the version
// whose index holds it.
func (c *count) meet(o Order, members map[Ref]struct{}) {
	versions := []int64{o.Version}
	if o.Version < 0 {
		versions = c.versions(false)
	}
	for _, o.Version = range versions {
		owner, _ := c.sku.OwnerOf(o)
		if owner == nil {
			continue
		}
		if _, member := members[Ref{Scope: owner.Scope, ID: o.ReservationID}]; member {
			c.scopes[owner.Scope].meet(o)
		}
	}
}

func (t *tally) meet(o Order) {
	if o.Status == OrderActive {
		t.met[o.ReservationID] = struct{}{}
	} else {
		t.uncertain[o.ReservationID] = struct{}{}
	}
}

// countOrders counts O of every scope.
func (c *count) countOrders(ctx context.Context, strays bool) error {
	versions := c.versions(strays)
	counts, err := c.readCounts(ctx, versions)
	if err != nil {
		return err
	}
	walk := OrderWalk{ActivityID: c.sku.SKU.ActivityID, SKUID: c.sku.SKU.SKUID, Versions: versions, Limit: c.batch()}
	rest := false // some orders must be looked at one by one
	for _, n := range counts {
		version, ok := c.sku.versionOf(n.Version)
		if !ok {
			walk.Versionless, rest = true, true
			continue
		}
		c.add(version.Number, n)
		rest = rest || n.Cancelled+n.Unknown > 0
		bucket := n.Bucket
		if bucket < 0 {
			if version.Count > 1 {
				walk.Bucketless, rest = true, true
				continue
			}
			bucket = 0
		}
		if t := c.scopes[c.sku.SKU.Scope(version, Bucket{ID: bucket})]; t != nil {
			t.active += n.Active
		}
		if strays && !version.registered(bucket) {
			n.Version, n.Bucket = version.Number, bucket
			c.sku.Strays = append(c.sku.Strays, n)
		}
	}
	c.sku.OrdersRead = c.sku.OrdersRead || strays
	if len(c.scopes) == 0 {
		return nil
	}
	return c.countRest(ctx, walk, rest)
}

// readCounts also finds out which versions the orders that name none may belong to.
func (c *count) readCounts(ctx context.Context, versions []int64) ([]OrderCount, error) {
	counts, err := c.orders.Count(ctx, c.sku.SKU.ActivityID, c.sku.SKU.SKUID, versions)
	if err == nil && slices.ContainsFunc(counts, func(n OrderCount) bool { return n.Version < 0 }) {
		err = c.findOtherVersions(ctx, c.sku)
	}
	return counts, err
}

// countRest counts the orders that must be looked at one by one, and then reads the shop's counter.
func (c *count) countRest(ctx context.Context, walk OrderWalk, rest bool) error {
	if rest {
		if err := c.orders.Walk(ctx, walk, func(page []Order) error { return c.countPage(ctx, page) }); err != nil {
			return err
		}
	}
	if c.Sold {
		return c.readSold(ctx, walk.Versions)
	}
	return nil
}

// readSold reads the counters of the counted versions (nil: all), in the snapshot of the count. Other versions
// keep the counters that were read with their own orders.
func (c *count) readSold(ctx context.Context, counted []int64) error {
	counters, applies, err := c.orders.Sold(ctx, c.sku.SKU.ActivityID, c.sku.SKU.SKUID)
	if err != nil || !applies {
		return err
	}
	for _, counter := range counters {
		if counted == nil || slices.Contains(counted, counter.Version) {
			c.sku.Sold[counter.Version] = SoldReading{counter, c.byVersion[counter.Version]}
		}
	}
	return nil
}

func (c *count) add(version int64, n OrderCount) {
	sum := c.byVersion[version]
	sum.Active, sum.Cancelled, sum.Unknown = sum.Active+n.Active, sum.Cancelled+n.Cancelled, sum.Unknown+n.Unknown
	c.byVersion[version] = sum
}

// versions are those to count; nil is all.
func (c *count) versions(all bool) []int64 {
	if all {
		return nil
	}
	versions := []int64{}
	for _, t := range c.scopes {
		if v := t.reading.Scope.Version; !slices.Contains(versions, v) {
			versions = append(versions, v)
		}
	}
	return versions
}

// countPage counts orders that SQL cannot count alone: those without a version or bucket, and inactive ones,
// which hold a unit only while their reservation does.
func (c *count) countPage(ctx context.Context, page []Order) error {
	versionless := make([]bool, len(page))
	for i, o := range page {
		versionless[i] = c.sku.unversioned(o)
	}
	if err := c.findVersions(ctx, c.sku, page); err != nil {
		return err
	}
	var refs []Ref
	var orders []Order
	for i, o := range page {
		owner, ok := c.sku.OwnerOf(o)
		if !ok {
			c.countUnplaced(o)
			continue
		}
		if versionless[i] {
			c.add(o.Version, one(o.Status))
		}
		if owner == nil {
			continue
		}
		t := c.scopes[owner.Scope]
		switch {
		case t == nil:
		case o.Status == OrderActive:
			if versionless[i] || (o.Bucket < 0 && owner.Version.Count > 1) {
				t.active++ // the others are counted already
			}
		default:
			refs = append(refs, Ref{Scope: owner.Scope, ID: o.ReservationID})
			orders = append(orders, o)
		}
	}
	if len(refs) == 0 {
		return nil
	}
	for i, reply := range c.Stocks.Held(ctx, refs) {
		c.scopes[refs[i].Scope].add(orders[i], reply)
	}
	return nil
}

// countUnplaced counts an order of an unknown version wherever it may belong.
func (c *count) countUnplaced(o Order) {
	for _, v := range c.sku.begun(o) {
		c.add(v.Number, one(OrderUnknown)) // the version's counter of sold units may include it
	}
	c.sku.NoteUnplaced(o, func(s reservation.Scope) *Unplaced {
		if t := c.scopes[s]; t != nil {
			return &t.unplaced
		}
		return nil
	})
}

func one(status OrderStatus) OrderCount {
	switch status {
	case OrderActive:
		return OrderCount{Active: 1}
	case OrderCancelled:
		return OrderCount{Cancelled: 1}
	default:
		return OrderCount{Unknown: 1}
	}
}

// add counts an inactive order. An unknown status only matters if the reservation holds no unit.
func (t *tally) add(o Order, reply HeldReply) {
	if o.Status == OrderCancelled {
		t.cancelled++
	}
	switch {
	case reply.Err != nil:
		t.reading.Fail(SourceRedis, reply.Err.Error())
	case reply.Held:
		t.holding++
		if _, met := t.uncertain[o.ReservationID]; met {
			t.met[o.ReservationID] = struct{}{}
		}
	case o.Status == OrderUnknown:
		t.reading.Fail(SourcePostgres, fmt.Sprintf(
			"the order of reservation %s has a status that order_evidence does not map: it may or may not hold a unit", o.ReservationID))
	default:
		t.gaveBack = true
	}
}

// conclude narrows the reading's range by what this comparison found.
func (t *tally) conclude() {
	s := t.reading
	met := int64(len(t.met))
	outside := t.active + t.holding - met // |O outside E|
	lo, hi := t.before.finished()-outside, t.after.finished()-outside
	returned := s.Stock.ReturnedTotal - t.before.ReturnedTotal
	if returned > 0 {
		lo, hi = lo-returned, s.Stock.finished()+returned-outside
	}
	if s.wentBack = returned < 0 || lo > hi; s.wentBack {
		s.Counted = false // earlier ranges describe a history that is gone
		return
	}
	if s.Counted {
		s.Moved = s.Moved || s.Active != t.active || s.Cancelled != t.cancelled
		// Both ranges hold the deviation, if it did not change in between.
		if l, h := max(lo, s.Lo), min(hi, s.Hi); l <= h {
			lo, hi = l, h
		}
	}
	s.Counted, s.Lo, s.Hi, s.Unplaced = true, lo, hi, t.unplaced
	s.Active, s.Cancelled, s.Holding, s.Met = t.active, t.cancelled, t.holding, met
}
