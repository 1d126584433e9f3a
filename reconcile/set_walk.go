package reconcile

import (
	"context"
	"hash/maphash"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/purchase"
	"github.com/seckill/reconciler/internal/stockcount"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// The walk may take 1/walkShare of the time left. The rest is for rounds, repairs and the reconciliation after
// them.
const walkShare = 3

// walk reads the SKUs one after another. If time is limited, each gets an equal share, and the next run
// continues where it ended.
func (p *setPass) walk(ctx context.Context, all []SKU) error {
	chosen := map[skuName]bool{}
	for s := range p.targets {
		chosen[skuName{s.ActivityID, s.SKUID}] = true
	}
	skus := slices.DeleteFunc(slices.Clone(all), func(k SKU) bool { return !chosen[skuName{k.ActivityID, k.SKUID}] })
	deadline, _ := ctx.Deadline()
	began := p.source.now()
	end := began.Add(deadline.Sub(began) / walkShare)
	for i, sku := range skus {
		if p.options.limited(ctx) {
			now := p.source.now()
			p.until = now.Add(end.Sub(now) / time.Duration(len(skus)-i))
		}
		if err := p.walkSKU(ctx, sku); err != nil {
			return err
		}
	}
	return nil
}

// outOfTime reports whether the SKU's share of the time is used up, and remembers that.
func (p *setPass) outOfTime(sku skuName) bool {
	outOfTime := !p.until.IsZero() && p.source.now().After(p.until)
	p.cut[sku] = p.cut[sku] || outOfTime
	return outOfTime
}

// partly reports whether this run began late or ended early in the SKU.
func (p *setPass) partly(sku skuName) bool {
	_, continued := p.options.from[sku]
	return continued || p.cut[sku]
}

// walkSKU reads a SKU's orders, and what Redis holds of its scopes.
func (p *setPass) walkSKU(ctx context.Context, sku SKU) error {
	k := &stockcount.SKUReading{SKU: sku, ByName: p.targets}
	var scopes []reservation.Scope
	for _, v := range sku.Versions {
		for _, b := range v.Buckets {
			if s := sku.Scope(v, b); p.targets[s] != nil {
				scopes = append(scopes, s)
			}
		}
	}
	if len(scopes) == 0 {
		return nil
	}
	orders := p.walked.orders(sku, scopes)
	p.restartOnOtherServers(ctx, scopes, orders)
	if err := p.walkLargeScopes(ctx, scopes); err != nil {
		return err
	}
	if err := p.walkOrders(ctx, k, orders); err != nil {
		return err
	}
	p.met = nil
	return p.walkScopes(ctx, sku, scopes)
}

// walkScopes reads what is left of the request shards, and the indexes.
func (p *setPass) walkScopes(ctx context.Context, sku SKU, scopes []reservation.Scope) error {
	for _, s := range scopes {
		for _, walk := range []func(context.Context, reservation.Scope) error{p.walkResults, p.walkIndexes} {
			if p.targets[s].Failed() {
				break
			}
			if err := walk(ctx, s); err != nil {
				return err
			}
			if cancelled(ctx) { // reads that a stop cut off are no failure of the scope
				return context.Cause(ctx)
			}
			if p.outOfTime(nameOf(sku)) {
				return nil
			}
		}
	}
	return nil
}

// restartOnOtherServers resets the progress of scopes that have changed servers. A failover may have lost data
// that was already compared.
func (p *setPass) restartOnOtherServers(ctx context.Context, scopes []reservation.Scope, orders *SKUProgress) {
	requests := make([]PageRequest, len(scopes))
	for i, s := range scopes {
		requests[i] = PageRequest{Scope: s, Limit: 1}
	}
	for i, reply := range p.source.Members.IndexPages(ctx, reservation.ReservationExpiry, requests) {
		s := scopes[i]
		if reply.Err != nil {
			p.targets[s].Fail(SourceRedis, reply.Err.Error())
			continue
		}
		if at := p.walked.scope(s); at.Server != reply.Cursor.Server {
			*at = ScopeProgress{Scope: jsonScope(s), Server: reply.Cursor.Server}
			orders.After, orders.Done = "", false
			maps.DeleteFunc(p.beyond, func(in checkIn, _ int) bool { return in.scope == s }) // they are counted again
		}
	}
}

// walkOrders reads every order's reservation, from the position on.
func (p *setPass) walkOrders(ctx context.Context, k *stockcount.SKUReading, at *SKUProgress) error {
	if at.Done {
		return nil
	}
	pages := p.orderPages(ctx, k.SKU, at.After)
	if slices.ContainsFunc(at.Scopes, func(s Scope) bool { return p.large(s.Reservation()) }) {
		pages = worker.ReadAhead(pages, 1)
	}
	for page := range pages {
		var queries []MemberQuery
		err := page.err
		if err == nil {
			queries, err = p.orderQueries(ctx, k, p.needDeepCheck(ctx, k, page))
		}
		if cancelled(ctx) {
			return context.Cause(ctx)
		}
		if err != nil {
			p.failSKU(k.SKU, err)
			return nil
		}
		if err := p.check(ctx, p.unnamed(ctx, queries), nil); err != nil {
			return err
		}
		if p.anyFailed(at.Scopes) { // its members were not compared, so a resumed run must begin here
			at = &SKUProgress{After: at.After}
		}
		at.After, at.Done = page.last, page.end
		p.checkpoint(ctx)
		if !at.Done && p.outOfTime(nameOf(k.SKU)) {
			return nil
		}
	}
	return nil
}

// anyFailed reports whether a scope could not be read. Without a count, orders of an unknown version are a
// failure too, since a resumed run would miss them.
func (p *setPass) anyFailed(scopes []Scope) bool {
	return slices.ContainsFunc(scopes, func(s Scope) bool {
		reading := p.targets[s.Reservation()]
		return reading != nil && (reading.Failed() || !reading.Counted && reading.UnplacedInWalk.Orders > 0)
	})
}

// orderPage is a page of a SKU's orders, or why it could not be read.
type orderPage struct {
	rows []Order  // if the source has [OrderRows]
	ids  []string // otherwise
	last string   // the next page begins after this reservation
	end  bool
	err  error
}

// orderPages reads a SKU's orders after a reservation. A page only says where to look, so it may be read early.
func (p *setPass) orderPages(ctx context.Context, sku SKU, after string) iter.Seq[orderPage] {
	return func(yield func(orderPage) bool) {
		page := p.orderPage(ctx, sku, after)
		for yield(page) && page.err == nil && !page.end {
			page = p.orderPage(ctx, sku, page.last)
		}
	}
}

func (p *setPass) orderPage(ctx context.Context, sku SKU, after string) orderPage {
	page, limit := orderPage{last: after}, p.options.Batch
	if source, ok := p.source.Claims.(OrderRows); ok {
		page.rows, page.err = source.OrderRows(ctx, sku.ActivityID, sku.SKUID, after, limit)
	} else {
		page.ids, page.err = p.source.Claims.OrderPage(ctx, sku.ActivityID, sku.SKUID, after, limit)
	}
	switch {
	case len(page.rows) > 0:
		page.last = page.rows[len(page.rows)-1].ReservationID
	case len(page.ids) > 0:
		page.last = page.ids[len(page.ids)-1]
	}
	page.end = len(page.rows)+len(page.ids) < limit
	return page
}

// needDeepCheck returns a page's reservations without those that the walk over the request shards compares.
// The last one stays if another page follows, because this one may end among its rows.
func (p *setPass) needDeepCheck(ctx context.Context, k *stockcount.SKUReading, page orderPage) (ids []string) {
	if len(page.rows) == 0 {
		return page.ids
	}
	queries := make([]MemberQuery, 0, len(page.rows))
	for _, o := range page.rows {
		if owner, _ := k.OwnerOf(o); owner == nil || o.ReservationID == page.last && !page.end {
			ids = append(ids, o.ReservationID)
		} else {
			queries = append(queries, MemberQuery{Ref: Ref{Scope: owner.Scope, ID: o.ReservationID}, UserID: o.UserID, RequestID: o.RequestID})
		}
	}
	for _, q := range p.unnamed(ctx, slices.Compact(queries)) {
		ids = append(ids, q.ID)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// orderQueries reads the orders of reservations, and says in which scopes to look for them.
func (p *setPass) orderQueries(ctx context.Context, k *stockcount.SKUReading, ids []string) (queries []MemberQuery, err error) {
	if len(ids) == 0 {
		return nil, nil
	}
	records, err := p.source.Claims.Records(ctx, ids)
	if err != nil {
		return nil, err
	}
	var orders []Order
	for _, id := range ids {
		for _, o := range records[id].Orders {
			if o.ActivityID == k.SKU.ActivityID && o.SKUID == k.SKU.SKUID {
				order := Order{ReservationID: id, RequestID: o.RequestID, UserID: o.UserID, Bucket: o.Bucket, Version: o.Version}
				if claim := records[id].Claim; claim != nil {
					order.Version, order.ClaimedAt = versionBy(o, *claim), claim.ClaimedAt
				}
				orders = append(orders, order)
			}
		}
	}
	if err := p.counter.FindVersions(ctx, k, orders); err != nil {
		return nil, err
	}
	for _, o := range orders {
		owner, ok := k.OwnerOf(o)
		if _, edited := records[o.ReservationID].EditedFrom(); !ok && !edited {
			k.NoteUnplaced(o, p.unplacedIn)
		}
		if owner != nil {
			buyer := purchase.Of(records[o.ReservationID]).UserID
			queries = append(queries, MemberQuery{Ref: Ref{Scope: owner.Scope, ID: o.ReservationID}, UserID: buyer, RequestID: o.RequestID})
		}
	}
	return queries, nil
}

// versionBy is the version that an order names, or else its claim.
func versionBy(o reservation.Order, claim reservation.Claim) int64 {
	ofSKU := (claim.ActivityID == "" || claim.ActivityID == o.ActivityID) && (claim.SKUID == "" || claim.SKUID == o.SKUID)
	if o.Version >= 0 || !ofSKU {
		return o.Version
	}
	return claim.Version
}

// unplacedIn is where the walk notes orders of an unknown version; nil for a scope that
// is not walked.
func (p *setPass) unplacedIn(s reservation.Scope) *stockcount.Unplaced {
	if reading := p.targets[s]; reading != nil {
		return &reading.UnplacedInWalk
	}
	return nil
}

func (p *setPass) failSKU(sku SKU, err error) {
	for s, reading := range p.targets {
		if s.ActivityID == sku.ActivityID && s.SKUID == sku.SKUID {
			reading.Fail(stockcount.SourceOf(err), err.Error())
		}
	}
}

// walkIndexes reads both indexes. Nothing else names a member that has lost its request result.
func (p *setPass) walkIndexes(ctx context.Context, s reservation.Scope) error {
	if stock := p.targets[s].Stock; stock != nil && stock.Expiry+stock.SendPending == 0 {
		return nil // whatever is in them by now is in motion
	}
	at := p.walked.scope(s)
	for _, index := range []reservation.Index{reservation.ReservationExpiry, reservation.SendPending} {
		if slices.Contains(at.Indexes, index) {
			continue
		}
		for cursor := (Cursor{}); !cursor.End; {
			reply := p.source.Members.IndexPages(ctx, index, []PageRequest{{Scope: s, Cursor: cursor, Limit: p.options.Batch}})[0]
			if reply.Err != nil {
				p.targets[s].Fail(SourceRedis, reply.Err.Error())
				return nil //nolint:nilerr // the report says it
			}
			queries := make([]MemberQuery, len(reply.IDs))
			for i, id := range reply.IDs {
				queries[i].Ref = Ref{Scope: s, ID: id}
			}
			if err := p.check(ctx, p.unnamed(ctx, queries), nil); err != nil {
				return err
			}
			cursor = reply.Cursor
			if p.outOfTime(skuName{s.ActivityID, s.SKUID}) { // the rest is for the deep pass: a cursor is not kept
				break
			}
		}
		if p.targets[s].Failed() {
			return nil
		}
		at.Indexes = append(at.Indexes, index)
		p.checkpoint(ctx)
	}
	return nil
}

// unnamed drops the members that their own request result names, since the walk over the request shards compares
// them. If a result disappears in between, the next pass finds that. Where that walk went ahead of the orders,
// only the members that it has met are dropped.
func (p *setPass) unnamed(ctx context.Context, queries []MemberQuery) (rest []MemberQuery) {
	for page := range slices.Chunk(queries, p.options.Batch) {
		named := len(page)
		page = slices.DeleteFunc(slices.Clone(page), p.met.has)
		for i, value := range p.source.Members.OwnResults(ctx, page) {
			if !namesRequest(value, page[i].ID) || p.walkedAhead(page[i].Scope) {
				rest, named = append(rest, page[i]), named-1
			}
		}
		p.throttle(ctx, named)
		p.advance(named)
	}
	return rest
}

// check reads members on both sides and notes what contradicts. results are nil, or those of [ScannedMembers].
func (p *setPass) check(ctx context.Context, queries []MemberQuery, results []string) error {
	for page := range slices.Chunk(queries, p.options.Batch) {
		if p.throttle(ctx, len(page)); cancelled(ctx) {
			break
		}
		n := min(len(page), len(results))
		if err := p.read(ctx, page, results[:n], func(q MemberQuery, found []contradiction) { p.note(found, suspects{query: q}) }); err != nil {
			return err
		}
		results = results[n:]
		p.advance(len(page))
	}
	return stopCause(ctx)
}

func (p *setPass) advance(members int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.done += int64(members)
	if p.options.Progress != nil {
		p.options.Progress(p.done, p.expected())
	}
}

// expected is about how many members the walk looks at: each order and each
// request result once, and what is in the indexes.
func (p *setPass) expected() int64 {
	var n int64
	for _, s := range p.targets {
		n += s.Active + s.Cancelled
		if s.Stock != nil {
			n += s.Stock.Reserved + s.Stock.ReleasedTotal + s.Stock.Expiry + s.Stock.SendPending
		}
	}
	return max(n, p.done)
}

// throttle waits until the rate allows n more members. The next read notices if ctx has ended.
func (p *setPass) throttle(ctx context.Context, n int) {
	_ = p.limiter.WaitN(ctx, min(n, p.limiter.Burst()))
}

// maxMet bounds [metMembers] to 2 MiB. Scopes that do not fit are walked after the orders.
const maxMet = 1 << 18

// metMembers are the members that the walk over the request shards has met under their own request. It keeps 64 bits
// of each, seeded again for each walk. So a member is taken for another with a chance below one in 10^13.
// A nil *metMembers keeps nothing.
type metMembers struct {
	seed   maphash.Seed
	hashes []uint64 // sorted before has is called
}

func (m *metMembers) add(q MemberQuery) {
	if m != nil && len(m.hashes) < maxMet {
		m.hashes = append(m.hashes, maphash.Comparable(m.seed, q.Ref))
	}
}

func (m *metMembers) has(q MemberQuery) (found bool) {
	if m != nil {
		_, found = slices.BinarySearch(m.hashes, maphash.Comparable(m.seed, q.Ref))
	}
	return found
}

// walkLargeScopes reads the request shards of large scopes ahead of the orders. The walk over the orders then need
// not ask Redis again for the members met here. A quick run may run out of time, so it reads the orders first: they
// show what can be oversold.
func (p *setPass) walkLargeScopes(ctx context.Context, scopes []reservation.Scope) error {
	if !p.options.Deep {
		return nil
	}
	p.met = &metMembers{seed: maphash.MakeSeed()}
	room := int64(maxMet)
	for _, s := range scopes {
		if p.large(s) && p.size(s) <= room && !p.targets[s].Failed() {
			room -= p.size(s)
			if err := p.walkResults(ctx, s); err != nil {
				return err
			}
		}
	}
	slices.Sort(p.met.hashes)
	return nil
}

// walkedAhead reports whether the orders are being read, and the scope's request shards were read before them.
func (p *setPass) walkedAhead(s reservation.Scope) bool {
	return p.met != nil && p.walked.scope(s).Shard >= reservation.RequestShards
}
