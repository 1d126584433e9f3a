package reconcile

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"github.com/seckill/reconciler/internal/purchase"
	"github.com/seckill/reconciler/internal/stockcount"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// walkOrders reads every order's reservation, from each SKU's position on. The SKUs share their first pages, which
// usually hold all their orders.
func (p *groupPass) walkOrders(ctx context.Context) (err error) {
	g := slices.DeleteFunc(slices.Clone(p.skus), func(w *skuWalk) bool { return w.orders.Done })
	if len(g) > 1 {
		if g, err = p.checkOrders(ctx, p.firstPages(ctx, g)); err != nil {
			return err
		}
	}
	for _, w := range g {
		if err := p.walkOrdersAlone(ctx, w); err != nil {
			return err
		}
	}
	return nil
}

func (p *groupPass) walkOrdersAlone(ctx context.Context, w *skuWalk) error {
	pages := p.orderPages(ctx, w, w.orders.After)
	if p.hasLargeScope(w) {
		pages = worker.ReadAhead(pages, 1)
	}
	for page := range pages {
		if left, err := p.checkOrders(ctx, []orderPage{page}); len(left) == 0 || p.outOfTime(nameOf(w.SKU)) {
			return err
		}
	}
	return nil
}

// checkOrders compares one page of each of some SKUs, and returns the SKUs that have another.
func (p *groupPass) checkOrders(ctx context.Context, pages []orderPage) (left []*skuWalk, _ error) {
	ids := p.needDeepCheck(ctx, pages)
	records, unread := recordsOf(ctx, p.source.Claims, ids)
	var queries []MemberQuery
	var read []orderPage
	for _, page := range pages {
		name := nameOf(page.of.SKU)
		var own []MemberQuery
		err := cmp.Or(page.err, unread[name])
		if err == nil {
			own, err = p.orderQueries(ctx, page.of.SKUReading, ids[name], records)
		}
		if cancelled(ctx) {
			return nil, context.Cause(ctx)
		}
		if err != nil {
			p.failSKU(page.of.SKU, err)
			continue
		}
		queries, read = append(queries, own...), append(read, page)
	}
	if err := p.check(ctx, p.unnamed(ctx, queries), nil); err != nil {
		return nil, err
	}
	p.moveOn(ctx, func() {
		for _, page := range read {
			w := page.of
			if p.anyFailed(w.orders.Scopes) { // its members were not compared, so a resumed run must begin here
				w.orders = &SKUProgress{}
			}
			if w.orders.After, w.orders.Done = page.last, page.end; !page.end {
				left = append(left, w)
			}
		}
	})
	return left, nil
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
	of   *skuWalk
	rows []Order  // if the source has [OrderRows]
	ids  []string // otherwise
	last string   // the next page begins after this reservation
	end  bool
	err  error
}

// answering completes a page that was read for the request.
func (page orderPage) answering(r stockcount.OrderPageRequest) orderPage {
	switch {
	case len(page.rows) > 0:
		page.last = page.rows[len(page.rows)-1].ReservationID
	case len(page.ids) > 0:
		page.last = page.ids[len(page.ids)-1]
	default:
		page.last = r.After
	}
	page.end = len(page.rows)+len(page.ids) < r.Limit
	return page
}

func (w *skuWalk) request(after string, limit int) stockcount.OrderPageRequest {
	return stockcount.OrderPageRequest{ActivityID: w.SKU.ActivityID, SKUID: w.SKU.SKUID, After: after, Limit: limit}
}

// expectedOrders is a little more than the SKU is likely to have.
func (p *setPass) expectedOrders(w *skuWalk) int {
	var n int64
	for _, s := range w.scopes {
		reading := p.targets[s]
		n += max(reading.Active+reading.Cancelled+reading.Unknown, p.size(s)) + headroom
	}
	return int(n)
}

// firstPages reads a page of each SKU in one round trip. If that fails they are read alone: one SKU never stops the others.
func (p *setPass) firstPages(ctx context.Context, g []*skuWalk) []orderPage {
	requests := make([]stockcount.OrderPageRequest, len(g))
	for i, w := range g {
		requests[i] = w.request(w.orders.After, min(p.expectedOrders(w), p.options.Batch))
	}
	pages := make([]orderPage, len(g))
	if source, ok := p.source.Claims.(stockcount.OrderPager); ok {
		if rows, err := source.OrderRowsOfAll(ctx, requests); err == nil {
			for i, w := range g {
				pages[i] = orderPage{of: w, rows: rows[i]}.answering(requests[i])
			}
			return pages
		}
	}
	for i, w := range g {
		pages[i] = p.orderPage(ctx, w, requests[i])
	}
	return pages
}

// orderPages reads a SKU's orders after a reservation. A page only says where to look, so it may be read early.
func (p *setPass) orderPages(ctx context.Context, w *skuWalk, after string) iter.Seq[orderPage] {
	return func(yield func(orderPage) bool) {
		page := p.orderPage(ctx, w, w.request(after, p.options.Batch))
		for yield(page) && page.err == nil && !page.end {
			page = p.orderPage(ctx, w, w.request(page.last, p.options.Batch))
		}
	}
}

func (p *setPass) orderPage(ctx context.Context, w *skuWalk, r stockcount.OrderPageRequest) orderPage {
	page := orderPage{of: w}
	if source, ok := p.source.Claims.(OrderRows); ok {
		page.rows, page.err = source.OrderRows(ctx, r.ActivityID, r.SKUID, r.After, r.Limit)
	} else {
		page.ids, page.err = p.source.Claims.OrderPage(ctx, r.ActivityID, r.SKUID, r.After, r.Limit)
	}
	if page.err != nil {
		return orderPage{of: w, err: page.err}
	}
	return page.answering(r)
}

// needDeepCheck returns the pages' reservations without those that the walk over the request shards compares.
// The last one of a page stays if another page follows, because this one may end among its rows.
func (p *groupPass) needDeepCheck(ctx context.Context, pages []orderPage) map[skuName][]string {
	ids := map[skuName][]string{}
	var queries []MemberQuery
	for _, page := range pages {
		name := nameOf(page.of.SKU)
		ids[name], queries = slices.Clone(page.ids), slices.Grow(queries, len(page.rows))
		for _, o := range page.rows {
			if owner, _ := page.of.OwnerOf(o); owner == nil || o.ReservationID == page.last && !page.end {
				ids[name] = append(ids[name], o.ReservationID)
			} else {
				queries = append(queries, MemberQuery{Ref: Ref{Scope: owner.Scope, ID: o.ReservationID}, UserID: o.UserID, RequestID: o.RequestID})
			}
		}
	}
	for _, q := range p.unnamed(ctx, slices.Compact(queries)) {
		ids[skuOf(q.Scope)] = append(ids[skuOf(q.Scope)], q.ID)
	}
	for name, own := range ids {
		slices.Sort(own)
		ids[name] = slices.Compact(own)
	}
	return ids
}

// orderQueries says in which scopes to look for the reservations of a SKU's orders.
func (p *setPass) orderQueries(ctx context.Context, k *stockcount.SKUReading, ids []string, records map[string]reservation.Record) (queries []MemberQuery, err error) {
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
