package reconcile

import (
	"context"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/reservation"
)

// confirmExpired has the nodes of the scopes that are past their retention by
// PostgreSQL's clock say whether they are. Redis keeps and sells by its own
// clock: with PostgreSQL's far ahead nothing would be compared, and the run be
// consistent. A scope that its node does not call over is compared like any
// other; where a node cannot be asked the run is incomplete.
func (r *run) confirmExpired(ctx context.Context) {
	var asked []*Bucket
	var scopes []reservation.Scope
	for _, sku := range r.skus {
		for _, v := range sku.Versions {
			for i := range v.Buckets {
				b := &v.Buckets[i]
				if scope := sku.scope(v, *b); b.Expired && !r.over[scope] && r.options.Filter.Matches(scope) {
					asked, scopes = append(asked, b), append(scopes, scope)
				}
			}
		}
	}
	r.expiryErr = nil
	unknown := 0
	for page := range slices.Chunk(scopes, r.options.Batch) {
		for i, reply := range r.reader.stocks.Stocks(ctx, page) {
			b := asked[i]
			switch {
			case reply.Err != nil:
				if unknown++; r.expiryErr == nil {
					r.expiryErr = reply.Err
				}
			case reply.over(b.RetentionMS):
				r.over[page[i]] = true
			default:
				b.Expired = false
			}
		}
		asked = asked[len(page):]
	}
	if unknown > 0 {
		r.expiryErr = fmt.Errorf("%d scopes are past their retention by PostgreSQL's clock, and whether Redis agrees is not known: %w", unknown, r.expiryErr)
	}
}

// over says whether the scope's retention has passed by the time of its own
// node: that of its meta, or the registered one where meta is gone.
func (s StockReply) over(registeredMS int64) bool {
	retentionMS := s.RetentionMS
	if retentionMS == 0 {
		retentionMS = registeredMS
	}
	return s.NowMS+RetentionMargin.Milliseconds() >= retentionMS
}
