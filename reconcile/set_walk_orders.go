package reconcile

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"github.com/seckill/reconciler/internal/rules/purchase"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// This file is the part of a set pass (the comparison of individual reservations) that starts from PostgreSQL. It pages
// through each SKU's orders, sorted by reservation id, and looks for their reservations in Redis. Only this direction finds
// an order whose reservation Redis has lost entirely, and whose unit can therefore be oversold.
//
// set_walk_shards.go starts from the other side, and compares every reservation that a request result in Redis names.
// Those reservations are skipped here, so in a healthy sale almost no order needs a full comparison.
//
// Each SKU has a cursor, its [SKUProgress], from which an interrupted run resumes. A failed read marks the SKU's buckets as
// incomplete, and the other SKUs continue.

// walkOrders checks the orders of the group's SKUs, each from its cursor. The first pages of several SKUs are read together,
// because one page usually holds all orders of a SKU. SKUs with more pages then continue one at a time.
func (p *groupPass) walkOrders(ctx context.Context) (err error) {
	unfinished := slices.DeleteFunc(slices.Clone(p.skus), func(w *skuWalk) bool { return w.orders.Done })

	if len(unfinished) > 1 {
		unfinished, err = p.checkOrders(ctx, p.firstPages(ctx, unfinished))
		if err != nil {
			return err
		}
	}

	for _, w := range unfinished {
		if err := p.walkOrdersOfSKU(ctx, w); err != nil {
			return err
		}
	}

	return nil
}

// walkOrdersOfSKU checks one SKU's remaining pages, until they end, one cannot be read, or the SKU's time is up.
func (p *groupPass) walkOrdersOfSKU(ctx context.Context, w *skuWalk) error {
	pages := p.orderPages(ctx, w, w.orders.After)
	if p.hasLargeScope(w) {
		pages = worker.ReadAhead(pages, 1)
	}

	for page := range pages {
		unfinished, err := p.checkOrders(ctx, []orderPage{page})
		if err != nil {
			return err
		}
		if len(unfinished) == 0 || p.outOfTime(nameOf(w.SKU)) {
			break
		}
	}

	return nil
}

// checkOrders compares the pages, at most one per SKU, with Redis. It returns the SKUs that have another page to check.
func (p *groupPass) checkOrders(ctx context.Context, pages []orderPage) (unfinished []*skuWalk, _ error) {
	ids := p.idsToCompare(ctx, pages)
	records, readErrs := recordsOf(ctx, p.source.Claims, ids)

	var queries []stockcount.MemberQuery
	var readable []orderPage
	for _, page := range pages {
		name := nameOf(page.walk.SKU)

		var ofPage []stockcount.MemberQuery
		err := cmp.Or(page.err, readErrs[name])
		if err == nil {
			ofPage, err = p.orderQueries(ctx, page.walk.SKUReading, ids[name], records)
		}

		if cancelled(ctx) {
			return nil, context.Cause(ctx)
		}

		if err != nil {
			p.failSKU(page.walk.SKU, err)
			continue
		}

		queries = append(queries, ofPage...)
		readable = append(readable, page)
	}

	// Some orders have only now got a bucket, so drop again those that the walk over the request results compares.
	queries = p.unnamed(ctx, queries)
	if err := p.check(ctx, queries, nil); err != nil {
		return nil, err
	}

	return p.advanceCursors(ctx, readable), nil
}

// advanceCursors moves each SKU's cursor past its page, and returns the SKUs that have another page.
func (p *groupPass) advanceCursors(ctx context.Context, pages []orderPage) (unfinished []*skuWalk) {
	p.moveOn(ctx, func() {
		for _, page := range pages {
			w := page.walk

			// w.orders points into the checkpoint. If some orders were not compared, a resumed run must repeat this page.
			// So the checkpoint keeps the old cursor, and this run continues with a new one that is never saved.
			if p.anyFailed(w.orders.Scopes) {
				w.orders = &SKUProgress{}
			}

			w.orders.After = page.lastID
			w.orders.Done = page.final
			if !page.final {
				unfinished = append(unfinished, w)
			}
		}
	})

	return unfinished
}

// anyFailed reports whether any of the buckets has a gap that a resumed run would miss if the cursor moved on.
func (p *setPass) anyFailed(scopes []Scope) bool {
	return slices.ContainsFunc(scopes, func(s Scope) bool {
		reading := p.targets[s.Reservation()]
		if reading == nil {
			return false
		}

		// Counting a bucket finds its orders of an unknown version in every run. Without a count, only this walk does.
		onlyWalkSawUnplaced := !reading.Counted && reading.UnplacedInWalk.Orders > 0

		return reading.Failed() || onlyWalkSawUnplaced
	})
}

// orderPage is a page of a SKU's orders, or why it could not be read.
type orderPage struct {
	walk *skuWalk
	rows []stockcount.Order

	lastID string // the next page begins after this reservation id
	final  bool   // no page follows
	err    error
}

// withCursor sets lastID and final, given the request for which the page was read. A page that is not full is the final one.
func (page orderPage) withCursor(r stockcount.OrderPageRequest) orderPage {
	page.lastID = r.After
	if len(page.rows) > 0 {
		page.lastID = page.rows[len(page.rows)-1].ReservationID
	}

	page.final = len(page.rows) < r.Limit

	return page
}

func (w *skuWalk) request(after string, limit int) stockcount.OrderPageRequest {
	return stockcount.OrderPageRequest{ActivityID: w.SKU.ActivityID, SKUID: w.SKU.SKUID, After: after, Limit: limit}
}

// expectedOrders estimates the SKU's orders, to size its first page and its group. For each bucket it takes the larger of the
// counts in PostgreSQL and Redis, plus [headroom]. A bucket with 100 orders and 103 reservations gives 103 + 8 = 111.
func (p *setPass) expectedOrders(w *skuWalk) int {
	var n int64
	for _, s := range w.scopes {
		reading := p.targets[s]
		orders := reading.Active + reading.Cancelled + reading.Unknown
		n += max(orders, p.size(s)) + headroom
	}
	return int(n)
}

// firstPages reads the next page of each SKU, in one round trip if the source supports that. If it fails, each SKU is read
// separately, so that one SKU's error does not stop the others.
func (p *setPass) firstPages(ctx context.Context, skus []*skuWalk) []orderPage {
	requests := make([]stockcount.OrderPageRequest, len(skus))
	for i, w := range skus {
		requests[i] = w.request(w.orders.After, min(p.expectedOrders(w), p.options.Batch))
	}

	pages := make([]orderPage, len(skus))
	if source, ok := p.source.Claims.(stockcount.OrderPager); ok {
		if rows, err := source.OrderRowsOfAll(ctx, requests); err == nil {
			for i, w := range skus {
				pages[i] = orderPage{walk: w, rows: rows[i]}.withCursor(requests[i])
			}
			return pages
		}
	}

	for i, w := range skus {
		pages[i] = p.orderPage(ctx, w, requests[i])
	}

	return pages
}

// orderPages yields a SKU's pages after the given reservation id, up to the final one or the first with an error.
// Reading them ahead is safe: a page only selects reservations, and the comparison reads their current state.
func (p *setPass) orderPages(ctx context.Context, w *skuWalk, after string) iter.Seq[orderPage] {
	return func(yield func(orderPage) bool) {
		page := p.orderPage(ctx, w, w.request(after, p.options.Batch))
		for yield(page) && page.err == nil && !page.final {
			page = p.orderPage(ctx, w, w.request(page.lastID, p.options.Batch))
		}
	}
}

func (p *setPass) orderPage(ctx context.Context, w *skuWalk, r stockcount.OrderPageRequest) orderPage {
	rows, err := p.source.Claims.OrderRows(ctx, r.ActivityID, r.SKUID, r.After, r.Limit)
	if err != nil {
		return orderPage{walk: w, err: err}
	}

	return orderPage{walk: w, rows: rows}.withCursor(r)
}

// idsToCompare returns, by SKU, the sorted ids of the pages' reservations that may need a full comparison. It leaves out those
// that the walk over the request results compares. To tell that, it needs an order's bucket, user and request id.
func (p *groupPass) idsToCompare(ctx context.Context, pages []orderPage) map[skuName][]string {
	ids := map[skuName][]string{}
	var skippable []stockcount.MemberQuery

	for _, page := range pages {
		name := nameOf(page.walk.SKU)
		skippable = slices.Grow(skippable, len(page.rows))

		for _, o := range page.rows {
			bucket, _ := page.walk.OwnerOf(o)

			// A reservation can have several orders. If the page ends among them, the next page skips the rest.
			// So it is looked up by id, which reads all its orders.
			mayHaveUnseenOrders := o.ReservationID == page.lastID && !page.final

			if bucket == nil || mayHaveUnseenOrders {
				ids[name] = append(ids[name], o.ReservationID)
			} else {
				skippable = append(skippable, stockcount.MemberQuery{Scope: bucket.Scope, ID: o.ReservationID, UserID: o.UserID, RequestID: o.RequestID})
			}
		}
	}

	// A reservation that no request result names cannot be skipped after all.
	for _, q := range p.unnamed(ctx, slices.Compact(skippable)) {
		name := skuOf(q.Scope)
		ids[name] = append(ids[name], q.ID)
	}

	for name, ofSKU := range ids {
		slices.Sort(ofSKU)
		ids[name] = slices.Compact(ofSKU)
	}

	return ids
}

// orderQueries finds the bucket of each order, and returns a Redis lookup for those in buckets that this pass compares.
// An order whose version cannot be determined is "unplaced": it is recorded in every bucket that it may belong to.
func (p *setPass) orderQueries(ctx context.Context, reading *stockcount.SKUReading, ids []string, records map[string]reservation.Record) ([]stockcount.MemberQuery, error) {
	orders := recordedOrders(reading.SKU, ids, records)
	if err := p.counter.FindVersions(ctx, reading, orders); err != nil {
		return nil, err
	}

	var queries []stockcount.MemberQuery
	for _, o := range orders {
		bucket, versionKnown := reading.OwnerOf(o)

		// An order that was edited into this SKU was reserved elsewhere, so it need not have a version here.
		_, edited := records[o.ReservationID].EditedFrom()
		if !versionKnown && !edited {
			reading.NoteUnplaced(o, p.unplacedIn)
		}

		if bucket != nil {
			// Redis knows the buyer who reserved, even if the shop has since given the order to another user.
			buyer := purchase.Of(records[o.ReservationID]).UserID
			queries = append(queries, stockcount.MemberQuery{Scope: bucket.Scope, ID: o.ReservationID, UserID: buyer, RequestID: o.RequestID})
		}
	}

	return queries, nil
}

// recordedOrders returns the reservations' orders for this SKU, with what their claims say about the version.
func recordedOrders(sku stockcount.SKU, ids []string, records map[string]reservation.Record) (orders []stockcount.Order) {
	for _, id := range ids {
		for _, o := range records[id].Orders {
			if o.ActivityID != sku.ActivityID || o.SKUID != sku.SKUID {
				continue
			}

			order := stockcount.Order{ReservationID: id, RequestID: o.RequestID, UserID: o.UserID, Bucket: o.Bucket, Version: o.Version}
			if claim := records[id].Claim; claim != nil {
				order.Version = orderVersion(o, *claim)
				order.ClaimedAt = claim.ClaimedAt
			}
			orders = append(orders, order)
		}
	}

	return orders
}

// orderVersion returns the order's version, or else the claim's, unless the claim names another activity or SKU.
// A negative version is unknown.
func orderVersion(o reservation.Order, claim reservation.Claim) int64 {
	ofSKU := (claim.ActivityID == "" || claim.ActivityID == o.ActivityID) && (claim.SKUID == "" || claim.SKUID == o.SKUID)
	if o.Version >= 0 || !ofSKU {
		return o.Version
	}
	return claim.Version
}

// unplacedIn returns a bucket's tally of unplaced orders, or nil if this pass does not compare the bucket.
func (p *setPass) unplacedIn(s reservation.Scope) *stockcount.Unplaced {
	if reading := p.targets[s]; reading != nil {
		return &reading.UnplacedInWalk
	}
	return nil
}

// failSKU marks all compared buckets of the SKU as unreadable, so that the report cannot call them consistent.
func (p *setPass) failSKU(sku stockcount.SKU, err error) {
	for s, reading := range p.targets {
		if s.ActivityID == sku.ActivityID && s.SKUID == sku.SKUID {
			reading.Fail(stockcount.SourceOf(err), err.Error())
		}
	}
}
