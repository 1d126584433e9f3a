package client

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

const (
	// pageTimeout bounds each read for a product page. So no caller joins a read that began over a second earlier.
	pageTimeout = time.Second
	// keepStock is how long after its start a finished read still answers new callers.
	keepStock = 500 * time.Millisecond
)

// pageReads are shared by all callers of [Gateway.Availability].
type pageReads struct {
	unproven *RedisCatalog // nil unless the source is a RedisCatalog
	clock    redisClock

	mu     sync.Mutex
	stocks map[saleKey]*stockRead // only running and recent reads
}

// stockRead is one read of a version's buckets.
type stockRead struct {
	sale  Sale
	began time.Time
	done  chan struct{}
	stock versionStock // set before done is closed
}

func newPageReads(source ScopeSource) (_ *pageReads, err error) {
	reads := &pageReads{stocks: map[saleKey]*stockRead{}}
	if catalog, ok := source.(*RedisCatalog); ok {
		reads.unproven, err = catalog.withOwnLimits()
	}

	return reads, err
}

// waitFor reports whether done was closed before ctx ended.
func waitFor(ctx context.Context, done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
	}

	select {
	case <-done:
		return true
	case <-ctx.Done():
		return false
	}
}

// readStocks returns the stock of the sales by their SKU. A caller that leaves does not cancel a read.
func (g *Gateway) readStocks(ctx context.Context, sales map[string]Sale) map[string]versionStock {
	all, added := g.page.join(sales)
	if len(added) > 0 {
		go g.runStockReads(context.WithoutCancel(ctx), added)
	}

	stocks := make(map[string]versionStock, len(all))
	for skuID, read := range all {
		if waitFor(ctx, read.done) {
			stocks[skuID] = read.stock
		}
	}

	return stocks
}

// join returns a read for each sale. The caller must run those that were added.
func (p *pageReads) join(sales map[string]Sale) (all map[string]*stockRead, added []*stockRead) {
	p.mu.Lock()
	defer p.mu.Unlock()

	all = make(map[string]*stockRead, len(sales))
	for skuID, sale := range sales {
		read := p.stocks[sale.key()]
		if read == nil || time.Since(read.began) > pageTimeout { // a stalled process forgets late
			read = &stockRead{sale: sale, began: time.Now(), done: make(chan struct{})}
			p.stocks[sale.key()] = read
			added = append(added, read)
		}

		all[skuID] = read
	}

	return all, added
}

func (p *pageReads) forget(reads []*stockRead) {
	p.mu.Lock()
	defer p.mu.Unlock()

	for _, read := range reads {
		if key := read.sale.key(); p.stocks[key] == read {
			delete(p.stocks, key)
		}
	}
}

// runStockReads takes one round trip to each node. Failures are kept like answers, so that they cost no more.
func (g *Gateway) runStockReads(ctx context.Context, reads []*stockRead) {
	ctx, cancel := context.WithTimeout(ctx, pageTimeout)
	defer cancel()

	buckets := g.newBucketReads()
	replies := make([][]bucketReplies, len(reads))
	for i, read := range reads {
		for bucket := range max(read.sale.Buckets, 1) {
			scope := read.sale.scope(bucket)
			node := buckets.node(ctx, scope)
			replies[i] = append(replies[i], bucketReplies{
				node:  node,
				meta:  node.pipe.HMGet(ctx, g.keys.Meta(scope), "starts_at_ms", "ends_at_ms", "state", "next_version", "rolling"),
				stock: node.pipe.HMGet(ctx, g.keys.Stock(scope), "initial", "available", "reserved"),
			})
		}
	}

	buckets.run(ctx)

	for i, read := range reads {
		stock, err := sumBuckets(replies[i])
		if err != nil {
			g.warnings.pages.report(ctx, readsFailed(ctx, g.redis, fmt.Errorf("read %s: %w", read.sale.scope(0), err)))
		}

		read.stock = stock
		close(read.done)
	}

	time.AfterFunc(keepStock-time.Since(reads[0].began), func() { g.page.forget(reads) })
}

// bucketReplies are the reads of one bucket.
type bucketReplies struct {
	node        *nodeRead
	meta, stock *redis.SliceCmd
}

// sumBuckets returns no stock if any bucket is missing, damaged or unreadable, because a partial sum could pass for
// sold out. The error is that of a failed read, or says that a replica has answered, whose stock may be of any age.
func sumBuckets(buckets []bucketReplies) (versionStock, error) {
	stock := versionStock{}

	for _, bucket := range buckets {
		if err := cmp.Or(bucket.meta.Err(), bucket.stock.Err(), bucket.node.unproven); err != nil {
			return nil, err
		}

		terms, hasTerms := parseTerms(bucket.meta.Val())
		units, hasUnits := parseAvailable(bucket.stock.Val())
		if !hasTerms || !hasUnits {
			return nil, nil
		}

		stock[terms] += units
	}

	return stock, nil
}

var bucketStates = []lua.State{lua.StatePrepared, lua.StateActive, lua.StatePaused, lua.StateClosed}

// parseTerms fails during a rebuild too, which leaves out the end.
func parseTerms(meta []any) (_ bucketTerms, ok bool) {
	times, ok := parseNumbers(meta[:2])
	state, _ := meta[2].(string)
	if !ok || times[0] >= times[1] || !slices.Contains(bucketStates, lua.State(state)) {
		return bucketTerms{}, false
	}

	_, hasNext := parseNumbers(meta[3:4])
	hasSuccessor := hasNext || meta[4] == "1"

	return bucketTerms{state: lua.State(state), startsAtMS: times[0], endsAtMS: times[1], hasSuccessor: hasSuccessor}, true
}

// parseAvailable fails if initial is not available plus reserved, since such a bucket does not sell.
func parseAvailable(stock []any) (_ int64, ok bool) {
	units, ok := parseNumbers(stock)
	if !ok || units[0] != units[1]+units[2] {
		return 0, false
	}

	return units[1], true
}

func parseNumbers(values []any) (_ []int64, ok bool) {
	numbers := make([]int64, len(values))

	for i, value := range values {
		text, _ := value.(string)
		number, err := reservation.ParseNumber(text)
		if err != nil {
			return nil, false
		}

		numbers[i] = number
	}

	return numbers, true
}
