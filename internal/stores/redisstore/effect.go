package redisstore

import (
	"context"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// codeWrongData is the code of a script that refused damaged data.
const codeWrongData = "WRONGDATA"

// Apply runs chains of effects. The effects of a chain run in their order, and the chains in any. Each effect is
// executed at most once and has its own result or error.
//
// The chains that finish a reservation run in groups, which costs Redis a fraction. Whatever a group
// does not finish goes through the single scripts, so that every refusal comes from them.
func (s *Store) Apply(ctx context.Context, chains [][]reservation.Effect) [][]reservation.Applied {
	groups, single := groupChains(chains)
	batch := s.writer.Batch()
	for _, g := range groups {
		g.result = batch.Finish(g.scope, lua.FinishArgs{Path: g.path[:g.steps], Members: g.members})
	}
	s.change(ctx, batch)
	applied := make([][]reservation.Applied, len(chains))
	for _, g := range groups {
		single = append(single, g.collect(chains, applied)...)
	}
	slices.Sort(single)
	s.applyEach(ctx, chains, single, applied)
	return applied
}

// applyEach runs the chosen chains with one script call for each effect, and writes the results into applied.
func (s *Store) applyEach(ctx context.Context, chains [][]reservation.Effect, chosen []int, applied [][]reservation.Applied) {
	batch := s.writer.Batch()
	collect := make([][]func() reservation.Applied, len(chains))
	for _, i := range chosen {
		for _, e := range chains[i] {
			collect[i] = append(collect[i], enqueueWithTakers(batch, e))
		}
	}
	s.change(ctx, batch)
	for _, i := range chosen {
		for _, get := range collect[i] {
			applied[i] = append(applied[i], get())
		}
	}
}

func enqueueWithTakers(b *lua.Batch, e reservation.Effect) func() reservation.Applied {
	var own func() reservation.Applied
	handed := handOver(b, e.Scope, e.Takers, func() { own = enqueue(b, e) })
	return func() reservation.Applied {
		applied := own()
		applied.Handed = handed()
		return applied
	}
}

// enqueue adds the effect's script call to the batch; the function returned
// reads its result once the batch has run.
func enqueue(b *lua.Batch, e reservation.Effect) func() reservation.Applied {
	switch e.Op {
	case reservation.OpTransition:
		r := b.Transition(e.Scope, lua.TransitionArgs{
			ReservationID: e.ID, Target: e.To, NextRetryMS: e.AtMS,
			MessageID: e.MessageID, OrderID: e.OrderID, ErrorCode: e.ErrorCode, Position: e.Position,
		})
		return result(e, r, func(reply lua.TransitionReply) (lua.TransitionCode, reservation.Status) {
			if reply.Code == lua.TransitionUpdated {
				return reply.Code, reply.Target
			}
			return reply.Code, reply.Current
		})
	case reservation.OpCompensate:
		r := b.Compensate(e.Scope, lua.CompensateArgs{ReservationID: e.ID, UserID: e.UserID, Reason: e.Reason})
		return result(e, r, func(reply lua.CompensateReply) (lua.CompensateCode, reservation.Status) {
			return reply.Code, reply.Status
		})
	case reservation.OpConfirm:
		r := b.Confirm(e.Scope, lua.ConfirmArgs{ReservationID: e.ID, OrderID: e.OrderID})
		return result(e, r, func(reply lua.ConfirmReply) (lua.ConfirmCode, reservation.Status) {
			return reply.Code, reply.Status
		})
	case reservation.OpReturn:
		r := b.Return(e.Scope, lua.ReturnArgs{ReservationID: e.ID, RequestID: e.RequestID, UserID: e.UserID, UpdatedAtMS: e.AtMS})
		return result(e, r, func(reply lua.ReturnReply) (lua.ReturnCode, reservation.Status) {
			return reply.Code, reply.Status
		})
	case reservation.OpRenumber:
		r := b.Renumber(e.Scope, lua.RenumberArgs{ReservationID: e.ID, Seen: e.Expected, OrderID: e.OrderID})
		return result(e, r, func(reply lua.RenumberReply) (lua.RenumberCode, reservation.Status) {
			return reply.Code, reply.Status
		})
	case reservation.OpReindex:
		r := b.Reindex(e.Scope, lua.ReindexArgs{ReservationID: e.ID})
		return result(e, r, func(reply lua.ReindexReply) (lua.ReindexCode, reservation.Status) {
			return reply.Code, reply.Status
		})
	case reservation.OpUnindex:
		r := b.Unindex(e.Scope, lua.UnindexArgs{ReservationID: e.ID})
		return result(e, r, func(reply lua.UnindexReply) (lua.UnindexCode, reservation.Status) {
			return reply.Code, reply.Status
		})
	case reservation.OpDefer:
		r := b.Defer(e.Scope, lua.DeferArgs{
			ReservationID: e.ID, Index: e.Index, Expected: reservation.Status(e.Expected), NextMS: e.AtMS,
		})
		return result(e, r, func(reply lua.DeferReply) (lua.DeferCode, reservation.Status) {
			return reply.Code, reply.Status
		})
	case reservation.OpRecordSend:
		r := b.RecordSend(e.Scope, lua.RecordSendArgs{
			ReservationID: e.ID, Expected: reservation.Status(e.Expected), Kind: lua.SendKind(e.Record), Position: e.Position,
		})
		return result(e, r, func(reply lua.RecordSendReply) (lua.RecordSendCode, reservation.Status) {
			return reply.Code, ""
		})
	default:
		return func() reservation.Applied {
			return reservation.Applied{Effect: e, Err: fmt.Errorf("effect %q is no script", e.Op)}
		}
	}
}

// code is a reply code. In every script 0 means "done now" and 1 "done before".
type code interface {
	~int64
	fmt.Stringer
}

func result[T any, C code](e reservation.Effect, r *lua.Result[T], read func(T) (C, reservation.Status)) func() reservation.Applied {
	return func() reservation.Applied {
		reply, err := r.Get()
		applied := reservation.Applied{Effect: e}
		if err != nil {
			applied.Err = err
			if lua.Classify(err) == lua.ClassData {
				applied.Result, applied.Code = reservation.Refused, codeWrongData
			}
			return applied
		}
		c, status := read(reply)
		applied.Code, applied.Status = c.String(), status
		switch c {
		case 0:
			applied.Result = reservation.Changed
		case 1:
			applied.Result = reservation.Already
		default:
			applied.Result = reservation.Refused
		}
		return applied
	}
}
