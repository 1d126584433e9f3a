package reconcile

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// RetentionMargin is how long before the end of its retention a scope is no longer compared. Its keys do not
// all expire at once.
const RetentionMargin = time.Minute

// confirmExpired asks Redis about scopes whose retention has ended by PostgreSQL's clock. If that clock were
// far ahead, a run would compare nothing and call it consistent. So a scope is skipped only if its own node
// agrees.
func (r *run) confirmExpired(ctx context.Context) {
	var asked []*Bucket
	var scopes []reservation.Scope
	for _, sku := range r.skus {
		for _, v := range sku.Versions {
			for i := range v.Buckets {
				b := &v.Buckets[i]
				if scope := sku.Scope(v, *b); b.Expired && !r.over[scope] && r.options.Filter.Matches(scope) {
					asked, scopes = append(asked, b), append(scopes, scope)
				}
			}
		}
	}
	r.expiryErr = nil
	unknown := 0
	for page := range slices.Chunk(scopes, r.options.Batch) {
		for i, reply := range r.reader.Stocks.Stocks(ctx, page) {
			b := asked[i]
			switch {
			case reply.Err != nil:
				if unknown++; r.expiryErr == nil {
					r.expiryErr = reply.Err
				}
			case retentionOver(reply, b.RetentionMS):
				r.over[page[i]] = true
			default:
				b.Expired = false
			}
		}
		asked = asked[len(page):]
	}
	if unknown > 0 {
		r.expiryErr = fmt.Errorf("%d scopes are past their retention by PostgreSQL's clock, and Redis cannot confirm it: %w", unknown, r.expiryErr)
	}
}

// retentionOver reports whether the retention has ended by the node's clock. registeredMS stands in if meta is gone.
func retentionOver(s StockReply, registeredMS int64) bool {
	retentionMS := s.RetentionMS
	if retentionMS == 0 {
		retentionMS = registeredMS
	}
	return s.NowMS+RetentionMargin.Milliseconds() >= retentionMS
}
