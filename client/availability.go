package client

import (
	"context"
	"slices"

	"github.com/seckill/reconciler/lua"
)

// SaleState is what a product page shows of a SKU.
type SaleState string

// The states of a [SKUAvailability].
const (
	SaleNotStarted SaleState = "NOT_STARTED"
	SaleSelling    SaleState = "SELLING"
	SalePaused     SaleState = "PAUSED"   // by an operator, or during a roll
	SaleSoldOut    SaleState = "SOLD_OUT" // released units go on sale again
	SaleEnded      SaleState = "ENDED"    // or closed
	SaleUnknown    SaleState = "UNKNOWN"  // there is no such sale, or a bucket cannot be read
)

// Availability is the answer of [Gateway.Availability]. Times are Unix milliseconds.
type Availability struct {
	NowMS int64             `json:"now_ms,omitempty"` // on Redis's clock; 0 if that is unknown
	SKUs  []SKUAvailability `json:"skus"`             // in the order of the question
}

// SKUAvailability describes one SKU's sale. With [SaleUnknown], it has neither times nor units.
type SKUAvailability struct {
	SKUID      string    `json:"sku_id"`
	State      SaleState `json:"state"`
	StartsAtMS int64     `json:"starts_at_ms,omitempty"`
	EndsAtMS   int64     `json:"ends_at_ms,omitempty"`
	Available  *int64    `json:"available,omitempty"` // over all buckets that have not ended
}

// Availability tells a product page the state of an activity's SKUs. It is a hint, up to a second old: only
// [Gateway.Reserve] decides a purchase. A SKU that cannot be read in time is [SaleUnknown], never sold out.
//
// All callers share the reads, so a bucket is read at most twice a second. SKUs that the source does not know cost
// only what a [RedisCatalog] allows for made-up ones. It waits for Redis for at most two seconds.
func (g *Gateway) Availability(ctx context.Context, activityID string, skuIDs ...string) Availability {
	clockRead := g.page.clock.refresh(ctx, g.redis, g.warnings.pages.report)
	sales := g.salesToShow(ctx, activityID, skuIDs)
	stocks := g.readStocks(ctx, sales)

	waitFor(ctx, clockRead)
	answer := Availability{NowMS: g.page.clock.nowMS(), SKUs: make([]SKUAvailability, len(skuIDs))}

	for i, id := range skuIDs {
		leftBehind := sales[id].replacedBy != 0
		answer.SKUs[i] = stocks[id].describe(answer.NowMS, leftBehind)
		answer.SKUs[i].SKUID = id
	}

	return answer
}

// bucketTerms is what a bucket's meta says about when it sells.
type bucketTerms struct {
	state        lua.State
	startsAtMS   int64
	endsAtMS     int64
	hasSuccessor bool // or a roll is about to make one
}

// versionStock sums the available units of a version's buckets by their terms. These differ only while a command is
// under way, or after one has missed a bucket. It is empty if any bucket is unreadable.
type versionStock map[bucketTerms]int64

// statesByProspect has the best prospect for a buyer first. A SKU shows the best state of its buckets.
var statesByProspect = []SaleState{SaleSelling, SalePaused, SaleNotStarted, SaleSoldOut, SaleEnded}

// describe evaluates the stock at the time of the answer, so that a cached read does not delay the start or the end.
func (s versionStock) describe(nowMS int64, leftBehind bool) SKUAvailability {
	if len(s) == 0 || nowMS == 0 {
		return SKUAvailability{State: SaleUnknown}
	}

	sku := SKUAvailability{State: SaleEnded, Available: new(int64)}
	for terms, units := range s {
		state := terms.stateAt(nowMS, units, leftBehind)
		if slices.Index(statesByProspect, state) < slices.Index(statesByProspect, sku.State) {
			sku.State = state
		}

		if sku.EndsAtMS == 0 || terms.startsAtMS < sku.StartsAtMS {
			sku.StartsAtMS = terms.startsAtMS
		}
		sku.EndsAtMS = max(sku.EndsAtMS, terms.endsAtMS)
		if state != SaleEnded {
			*sku.Available += units
		}
	}

	return sku
}

// stateAt says SELLING exactly if reserve.lua would give a new buyer a unit. A version is left behind if it is open
// while its activity sells a later one; it then refuses buyers until an operator acts.
func (t bucketTerms) stateAt(nowMS, units int64, leftBehind bool) SaleState {
	closed := t.state == lua.StateClosed

	switch {
	case nowMS >= t.endsAtMS, closed && !t.hasSuccessor:
		return SaleEnded
	case nowMS < t.startsAtMS:
		return SaleNotStarted
	case t.state != lua.StateActive, leftBehind:
		return SalePaused
	case units == 0:
		return SaleSoldOut
	default:
		return SaleSelling
	}
}
