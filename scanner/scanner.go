// Package scanner sends the order messages that are still unsent: the due members of send_pending.
//
// It acts on rows 1, 2, 6 and 9 of the decision table (docs/learn/protocol.md) and leaves the rest to the
// fencer. It never releases: a message that cannot be sent waits for as long as it takes.
//
// The package is a part of the daemon and no library: its signatures name types that other modules cannot import.
package scanner

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// Scanner sends the messages of due reservations.
type Scanner struct {
	worker.Worker

	Dispatch *Dispatcher
}

// Pass sends the messages of the due members of send_pending.
func (s *Scanner) Pass(ctx context.Context) (*worker.Tally, error) {
	var blocked atomic.Bool // once RocketMQ has failed a whole batch, the pass sends no more
	return s.Through(ctx, reservation.SendPending, func(ctx context.Context, pages []reservation.Page, tally *worker.Tally) {
		if !s.scan(ctx, pages, blocked.Load(), tally) {
			blocked.Store(true)
		}
	})
}

// scan handles one batch and reports whether RocketMQ takes messages. Unsent members stay due.
func (s *Scanner) scan(ctx context.Context, pages []reservation.Page, blocked bool, tally *worker.Tally) (available bool) {
	var ids []string
	for _, page := range pages {
		ids = append(ids, page.NeedOrders()...)
	}
	orders := worker.ReadOrders(ctx, s.Claims, ids, tally)
	policy := s.Policy()
	var own, sends, others []worker.Case
	for _, page := range pages {
		for _, m := range page.Members {
			in := reservation.Input{
				Member: m, Orders: orders.Of(m), NowMS: page.NowMS,
				Refusals: s.Dispatch.Refusals(m.ID), Policy: policy,
			}
			if reservation.NeedsMessages(in) {
				tally.Seen++ // left to the fencer, which asks RocketMQ
				others = append(others, worker.Case{Input: in, Index: page.Index})
				continue
			}
			switch c := worker.Decide(in, page.Index, tally); {
			case c.Action.Verb == reservation.VerbSend:
				sends = append(sends, c)
			case owns(c.Action.Row):
				own = append(own, c)
			default:
				others = append(others, c)
			}
		}
	}
	s.Actor.Carry(ctx, own, tally)
	s.leave(ctx, others, tally)
	if blocked {
		return false
	}
	return s.Dispatch.Send(ctx, sends, tally)
}

// owns reports whether the scanner itself acts on the row.
func owns(row int) bool {
	return slices.Contains([]int{reservation.RowOrphan, 0, 1, 2, 6, 9}, row)
}

// leave makes sure that the fencer finds the members, and defers them here.
func (s *Scanner) leave(ctx context.Context, cases []worker.Case, tally *worker.Tally) {
	s.Actor.Reindex(ctx, cases, tally)
	for i := range cases {
		in := cases[i].Input
		cases[i].Action.DeferMS = in.NowMS + max(in.Policy.Recheck.Milliseconds(), 1)
	}
	s.Actor.Defer(ctx, cases, tally)
}
