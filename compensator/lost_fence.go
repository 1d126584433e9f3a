package compensator

import (
	"context"

	"github.com/seckill/reconciler/internal/pass"
)

// maxDecisions bounds how often one pass decides a reservation that keeps losing its fence.
const maxDecisions = 3

func (c *Compensator) decideAgain(ctx context.Context, lost []pass.Case, tally *pass.Tally) []pass.Case {
	ids := make([]string, len(lost))
	for i, k := range lost {
		ids[i] = k.Member().ID
	}
	orders := pass.ReadOrders(ctx, c.Claims, ids, tally)
	again := make([]pass.Case, len(lost))
	for i, k := range lost {
		k.Input.Orders = orders.Of(k.Member())
		again[i] = pass.Decide(k.Input, k.Index, tally)
	}
	tally.Seen -= len(lost) // the same members, seen before
	return again
}
