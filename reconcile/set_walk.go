package reconcile

import (
	"context"
	"hash/maphash"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// The walk may take 1/walkShare of the time left. The rest is for rounds, repairs and the reconciliation after
// them.
const walkShare = 3

const (
	// groupPages is how many pages of orders the SKUs of a group have together.
	groupPages = 2
	// headroom is added to what a SKU or an index held when it was counted. It allows for a few newcomers, and bounds
	// how many empty ones share a page.
	headroom = 8
	// scopesAtOnce is how many scopes share a pipeline that has a command for each request shard.
	scopesAtOnce = 32
)

// skuWalk is the walk over one SKU.
type skuWalk struct {
	*stockcount.SKUReading

	scopes []reservation.Scope // those that are compared
	orders *SKUProgress
}

// groupPass is the part of a set pass that walks one group of SKUs. Only it changes the readings and positions of
// its scopes, so groups can run concurrently.
type groupPass struct {
	*setPass

	skus   []*skuWalk
	scopes []reservation.Scope
	at     map[reservation.Scope]*ScopeProgress // changed under mu, because any group may save a checkpoint
	met    *metMembers                          // until the orders are read
	until  time.Time                            // when the walk must end; zero: no limit
}

func (p *setPass) newGroup(skus []*skuWalk) *groupPass {
	g := &groupPass{setPass: p, skus: skus, at: map[reservation.Scope]*ScopeProgress{}}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, w := range skus {
		w.orders, g.scopes = p.walked.orders(w.SKU, w.scopes), append(g.scopes, w.scopes...)
	}
	for _, s := range g.scopes {
		g.at[s] = p.walked.scope(s)
	}
	return g
}

// walk reads the SKUs in groups that share their round trips. Small groups run in lanes. A group with a large scope
// runs alone, because that scope is itself read in lanes.
func (p *setPass) walk(ctx context.Context, all []stockcount.SKU) error {
	skus := p.skusToWalk(all)
	if p.options.limited(ctx) {
		return p.walkInTime(ctx, skus)
	}
	var small, large [][]*skuWalk
	for _, g := range gather(skus, groupPages*p.options.Batch, p.expectedOrders) {
		if slices.ContainsFunc(g, p.hasLargeScope) {
			large = append(large, g)
		} else {
			small = append(small, g)
		}
	}
	if err := p.walkGroups(ctx, small, p.groupsAtOnce(ctx, len(small))); err != nil {
		return err
	}
	return p.walkGroups(ctx, large, 1)
}

// groupsAtOnce is 1 unless the source of the orders says how many concurrent reads it allows.
func (p *setPass) groupsAtOnce(ctx context.Context, groups int) int {
	if source, ok := p.source.Claims.(stockcount.ConcurrentSource); ok && groups > 1 {
		return min(source.SpareConcurrency(ctx), lanes)
	}
	return 1
}

func (p *setPass) walkGroups(ctx context.Context, groups [][]*skuWalk, atOnce int) error {
	return worker.Each(len(groups), atOnce, func(i int) error { return p.newGroup(groups[i]).walkGroup(ctx) })
}

// walkInTime gives each SKU an equal share of the time, and then shares what is left among the unfinished ones. Otherwise
// one slow read among 200 SKUs would leave the run incomplete. The next run continues where a walk ended.
func (p *setPass) walkInTime(ctx context.Context, skus []*skuWalk) error {
	deadline, _ := ctx.Deadline()
	began := p.source.now()
	end := began.Add(deadline.Sub(began) / walkShare)

	err := p.walkInShares(ctx, skus, end)
	if err != nil || p.source.now().After(end) {
		return err
	}

	unfinished := slices.DeleteFunc(skus, func(w *skuWalk) bool { return !p.cut[nameOf(w.SKU)] })
	clear(p.cut)

	for _, w := range unfinished {
		for _, s := range w.scopes {
			p.walked.scope(s).Indexes = nil // an index that was cut short counts as read
		}
	}

	return p.walkInShares(ctx, unfinished, end)
}

func (p *setPass) walkInShares(ctx context.Context, skus []*skuWalk, end time.Time) error {
	for i := range skus {
		g, now := p.newGroup(skus[i:i+1]), p.source.now()
		g.until = now.Add(end.Sub(now) / time.Duration(len(skus)-i))
		if err := g.walkGroup(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (p *setPass) hasLargeScope(w *skuWalk) bool { return slices.ContainsFunc(w.scopes, p.large) }

func (p *setPass) skusToWalk(all []stockcount.SKU) (walks []*skuWalk) {
	for _, sku := range all {
		var scopes []reservation.Scope
		for _, v := range sku.Versions {
			for _, b := range v.Buckets {
				if s := sku.Scope(v, b); p.targets[s] != nil {
					scopes = append(scopes, s)
				}
			}
		}
		if scopes != nil {
			walks = append(walks, &skuWalk{SKUReading: &stockcount.SKUReading{SKU: sku, ByName: p.targets}, scopes: scopes})
		}
	}
	return walks
}

// gather cuts items into runs whose sizes add up to no more than most. A larger item is alone.
func gather[T any](items []T, most int, size func(T) int) (runs [][]T) {
	first, sum := 0, 0
	for i, item := range items {
		n := size(item)
		if i > first && sum+n > most {
			runs, first, sum = append(runs, items[first:i]), i, 0
		}
		sum += n
	}
	if first < len(items) {
		runs = append(runs, items[first:])
	}
	return runs
}

// outOfTime reports whether the SKU's share of the time is used up, and remembers that.
func (p *groupPass) outOfTime(sku skuName) bool {
	if p.until.IsZero() || !p.source.now().After(p.until) {
		return false
	}
	p.cut[sku] = true // groups with a time limit run one at a time
	return true
}

// partly reports whether this run began late or ended early in the SKU.
func (p *setPass) partly(sku skuName) bool {
	_, continued := p.options.from[sku]
	return continued || p.cut[sku]
}

// walkGroup reads the orders of some SKUs, then what is left of their request shards, then their indexes.
func (p *groupPass) walkGroup(ctx context.Context) error {
	p.restartOnOtherServers(ctx)
	if err := p.walkLargeScopes(ctx); err != nil {
		return err
	}
	if err := p.walkOrders(ctx); err != nil {
		return err
	}
	p.met = nil
	if err := p.walkResults(ctx, p.scopes); err != nil || p.outOfTime(nameOf(p.skus[0].SKU)) {
		return err
	}
	return p.walkIndexes(ctx)
}

// restartOnOtherServers resets the progress of scopes that have changed servers. A failover may have lost data
// that was already compared.
func (p *groupPass) restartOnOtherServers(ctx context.Context) {
	requests := make([]stockcount.PageRequest, len(p.scopes))
	for i, s := range p.scopes {
		requests[i] = stockcount.PageRequest{Scope: s, Limit: 1}
	}
	replies := p.source.Members.IndexPages(ctx, reservation.ReservationExpiry, requests)
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, reply := range replies {
		s := p.scopes[i]
		if reply.Err != nil {
			p.targets[s].Fail(SourceRedis, reply.Err.Error())
			continue
		}
		if at := p.at[s]; at.Server != reply.Cursor.Server {
			*at = ScopeProgress{Scope: jsonScope(s), Server: reply.Cursor.Server}
			orders := p.walked.skus[skuOf(s)]
			orders.After, orders.Done = "", false
			maps.DeleteFunc(p.beyond, func(in checkIn, _ int) bool { return in.scope == s }) // they are counted again
		}
	}
}

// walkIndexes reads both indexes of the scopes. Nothing else names a member that has lost its request result.
func (p *groupPass) walkIndexes(ctx context.Context) error {
	scopes := slices.DeleteFunc(slices.Clone(p.scopes), func(s reservation.Scope) bool {
		stock := p.targets[s].Stock
		return stock != nil && stock.Expiry+stock.SendPending == 0 // whatever is in them by now is in motion
	})
	for _, some := range gather(scopes, p.options.Batch, p.expectedInIndex) {
		for _, index := range []reservation.Index{reservation.ReservationExpiry, reservation.SendPending} {
			if err := p.walkIndex(ctx, index, some); err != nil {
				return err
			}
		}
		if p.outOfTime(skuOf(some[0])) {
			break
		}
	}
	return stopCause(ctx)
}

// expectedInIndex is a little more than the scope's longer index is likely to hold, or a page if it was not counted.
func (p *setPass) expectedInIndex(s reservation.Scope) int {
	if stock := p.targets[s].Stock; stock != nil {
		return int(max(stock.Expiry, stock.SendPending, 0)) + headroom
	}
	return p.options.Batch
}

// walkIndex reads one index of some scopes side by side.
func (p *groupPass) walkIndex(ctx context.Context, index reservation.Index, scopes []reservation.Scope) error {
	scopes = slices.DeleteFunc(slices.Clone(scopes), func(s reservation.Scope) bool {
		return p.targets[s].Failed() || slices.Contains(p.at[s].Indexes, index)
	})
	requests := make([]stockcount.PageRequest, len(scopes))
	for i, s := range scopes {
		requests[i].Scope = s
	}
	for len(requests) > 0 {
		var queries []stockcount.MemberQuery
		queries, requests = p.indexPage(ctx, index, requests)
		if err := p.check(ctx, p.unnamed(ctx, queries), nil); err != nil {
			return err
		}
		if p.outOfTime(skuOf(scopes[0])) { // the rest is for the deep pass: a cursor is not kept
			break
		}
	}
	p.moveOn(ctx, func() {
		for _, s := range scopes {
			if at := p.at[s]; !p.targets[s].Failed() {
				at.Indexes = append(at.Indexes, index)
			}
		}
	})
	return nil
}

// indexPage shares one page among the requests, and returns its members and the requests that follow.
func (p *setPass) indexPage(ctx context.Context, index reservation.Index, requests []stockcount.PageRequest) (queries []stockcount.MemberQuery, next []stockcount.PageRequest) {
	for i := range requests {
		requests[i].Limit = max(p.options.Batch/len(requests), 1)
	}
	for i, reply := range p.source.Members.IndexPages(ctx, index, requests) {
		s := requests[i].Scope
		if reply.Err != nil {
			p.targets[s].Fail(SourceRedis, reply.Err.Error())
			continue
		}
		for _, id := range reply.IDs {
			queries = append(queries, stockcount.MemberQuery{Scope: s, ID: id})
		}
		if !reply.Cursor.End {
			next = append(next, stockcount.PageRequest{Scope: s, Cursor: reply.Cursor})
		}
	}
	return queries, next
}

// unnamed drops the members that their own request result names, since the walk over the request shards compares
// them. If a result disappears in between, the next pass finds that. Where that walk went ahead of the orders,
// only the members that it has met are dropped.
func (p *groupPass) unnamed(ctx context.Context, queries []stockcount.MemberQuery) (rest []stockcount.MemberQuery) {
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

// check reads members on both sides and notes what contradicts. results are nil, or those of [Members].ScannedStates.
func (p *setPass) check(ctx context.Context, queries []stockcount.MemberQuery, results []string) error {
	for page := range slices.Chunk(queries, p.options.Batch) {
		if p.throttle(ctx, len(page)); cancelled(ctx) {
			break
		}
		n := min(len(page), len(results))
		views := p.members.sparingOthers().views(ctx, page, results[:n])
		if err := p.read(ctx, page, views, func(q stockcount.MemberQuery, found []contradiction) { p.note(found, suspects{query: q}) }); err != nil {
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

func (m *metMembers) add(q stockcount.MemberQuery) {
	if m != nil && len(m.hashes) < maxMet {
		m.hashes = append(m.hashes, maphash.Comparable(m.seed, q.Ref))
	}
}

func (m *metMembers) has(q stockcount.MemberQuery) (found bool) {
	if m != nil {
		_, found = slices.BinarySearch(m.hashes, maphash.Comparable(m.seed, q.Ref))
	}
	return found
}

// walkLargeScopes reads the request shards of large scopes ahead of the orders. The walk over the orders then need
// not ask Redis again for the members met here. A quick run may run out of time, so it reads the orders first: they
// show what can be oversold.
func (p *groupPass) walkLargeScopes(ctx context.Context) error {
	if !p.options.Deep {
		return nil
	}
	p.met = &metMembers{seed: maphash.MakeSeed()}
	room := int64(maxMet)
	for _, s := range p.scopes {
		if p.large(s) && p.size(s) <= room && !p.targets[s].Failed() {
			room -= p.size(s)
			if err := p.walkResults(ctx, []reservation.Scope{s}); err != nil {
				return err
			}
		}
	}
	slices.Sort(p.met.hashes)
	return nil
}

// walkedAhead reports whether the orders are being read, and the scope's request shards were read before them.
func (p *groupPass) walkedAhead(s reservation.Scope) bool {
	return p.met != nil && p.at[s].Shard >= reservation.RequestShards
}
