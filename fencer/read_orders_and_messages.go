package fencer

import (
	"context"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/reservation"
)

// Messages finds messages in RocketMQ by message_id. A message without an answer is UNKNOWN.
type Messages interface {
	Gather(ctx context.Context, nowMS int64, queries []reservation.MessageQuery) map[string]reservation.MessageEvidence
}

// Inputs gathers the evidence for the members of the pages. It changes nothing.
func (f *Fencer) Inputs(ctx context.Context, pages []reservation.Page, tally *pass.Tally) []reservation.Input {
	var ids []string
	for _, page := range pages {
		ids = append(ids, page.NeedOrders()...)
	}
	orders := pass.ReadOrders(ctx, f.Claims, ids, tally)
	policy := f.Policy()
	inputs := make([]reservation.Input, 0, len(ids))
	for _, page := range pages {
		for _, m := range page.Members {
			inputs = append(inputs, reservation.Input{
				Member: m, Orders: orders.Of(m), NowMS: page.NowMS,
				Refusals: f.Resender.Refusals(m.ID), Policy: policy,
			})
		}
	}
	f.addMessages(ctx, inputs, tally)
	return inputs
}

// addMessages asks RocketMQ where the decision needs it, and then reads the orders again. A consumer may
// have created one in the meantime.
func (f *Fencer) addMessages(ctx context.Context, inputs []reservation.Input, tally *pass.Tally) {
	var queries []reservation.MessageQuery
	var ids []string
	var need []int
	nowMS := int64(0)
	for i, in := range inputs {
		if reservation.NeedsMessages(in) {
			need = append(need, i)
			ids = append(ids, in.Member.ID)
			queries = append(queries, in.Member.InScope().MessageQuery())
			nowMS = max(nowMS, in.NowMS)
		}
	}
	if len(need) == 0 {
		return
	}
	messages := f.Messages.Gather(ctx, nowMS, queries)
	orders := pass.ReadOrders(ctx, f.Claims, ids, tally)
	for _, i := range need {
		inputs[i].Messages = messages[inputs[i].Member.Reservation.MessageID]
		inputs[i].Orders = orders.Of(inputs[i].Member)
	}
}
