package approval

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/compensator"
	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

func (r *Result) set(o Outcome, detail texts.Text) { r.Outcome, r.Detail = o, detail }

func (r *Result) failed(err error) { r.set(Failed, texts.Say("approval.error", "error", err)) }

// confirm sets reservations with an order to ORDER_CREATED.
func (a *Approver) confirm(ctx context.Context, w *work, results []*Result) {
	chains := make([][]reservation.Effect, len(results))
	for i, r := range results {
		is := w.subjects[r.ID]
		chains[i] = redisstore.Confirm(is.Member, is.orders)
	}
	for i, applied := range a.Redis.Apply(ctx, chains) {
		results[i].judge(applied)
	}
}

func (r *Result) judge(applied []reservation.Applied) {
	switch last := pass.Deciding(applied); {
	case last.Result == reservation.Failed:
		r.failed(fmt.Errorf("%s: %w", last.Effect.Op, last.Err))
	case last.Result == reservation.Changed:
		r.set(Applied, texts.Text{})
	case last.Result == reservation.Already:
		r.set(Already, texts.Say("approval.already", "status", last.Status))
	case last.Err != nil:
		r.set(Refused, texts.Say("approval.error", "error", last.Err))
	default:
		r.set(Refused, texts.Named(refusal(string(last.Effect.Op), last.Code), orNone(last.Status)))
	}
}

// restore carries out results that all have the same action: [Restore], [RestoreReleased] or [TakeUnit].
func (a *Approver) restore(ctx context.Context, w *work, results []*Result) {
	if len(results) == 0 {
		return
	}
	mender := redisstore.Mender{Mendable: a.Redis}
	restore := mender.Restore
	if results[0].Action == RestoreReleased {
		restore = mender.RestoreReleased
	}
	requests := make([]reservation.RestoreRequest, len(results))
	for i, r := range results {
		s := w.subjects[r.ID]
		order := s.record.Orders[0]
		if r.Action == TakeUnit { // the script compares request and user with the hash, which exists
			restore, order.RequestID, order.UserID = mender.TakeUnits, s.Reservation.RequestID, s.Reservation.UserID
		}
		requests[i] = reservation.RestoreRequest{Ref: reservation.Ref{Scope: r.Scope, ID: r.ID}, Order: order}
	}
	soldOut := false
	for i, reply := range restore(ctx, requests) {
		results[i].restored(reply)
		soldOut = soldOut || reply.Err == nil && reply.Code == lua.RestoreWithUnit && reply.Available == 0
	}
	if soldOut {
		_ = a.Redis.PublishSoldOut(ctx, w.plan.Scope) // best effort
	}
}

func (r *Result) restored(reply redisstore.Restored) {
	switch {
	case reply.Err != nil:
		r.failed(reply.Err)
	case reply.Code == lua.RestoreWithUnit:
		r.set(Applied, texts.Say("approval.unit_taken"))
		if marker := reply.PreviousMarker; marker != "" && marker != r.ID {
			r.Detail = texts.Clauses(r.Detail, texts.Say("approval.other_marker", "id", marker))
		}
	case reply.Code == lua.RestoreHashOnly && reply.Status == reservation.StatusReleased:
		r.set(Applied, texts.Say("approval.released_again"))
	case reply.Code == lua.RestoreHashOnly:
		r.set(Applied, texts.Say("approval.still_deducted"))
	case reply.Code == lua.RestoreExists:
		r.set(Moved, texts.Say("approval.exists", "status", reply.Status))
	case reply.Code == lua.RestoreDeficit:
		r.set(Refused, texts.Say("approval.deficit"))
	default:
		r.set(Refused, refusal("restore", reply.Code))
	}
}

// Reasons of fences and releases that a person approved.
const (
	reasonDeadLetter = "dead_letter_approved"
	reasonUnsent     = "unsent_approved"
	reasonForced     = "force_settled"
	reasonOrphan     = "orphan_approved"
	reasonLostOrder  = "lost_order_approved"
	reasonLeaked     = "leaked_approved"
)

// release fences reservations and gives their units back. It counts towards max_release, and a halt stops it.
func (a *Approver) release(ctx context.Context, w *work, results []*Result) {
	if w.plan.Task.Kind == reconcile.CheckOrderCreatedWithoutOrder {
		a.releaseLostOrders(ctx, w, results)
		return
	}
	reason := cmp.Or(map[string]string{reservation.TaskDeadLetter: reasonDeadLetter, reservation.TaskSendRefused: reasonUnsent}[w.plan.Task.Kind], reasonForced)
	fenced := a.fence(ctx, w, results, reason)
	cases := make([]pass.Case, len(fenced))
	for i, r := range fenced {
		m := w.subjects[r.ID].Member
		cases[i] = releaseCase(w.subjects[r.ID], reservation.Path(m.Reservation.Status, reservation.StatusReleasePending), reason)
	}
	a.giveBack(ctx, fenced, cases)
}

// adopt rebuilds lost hashes and gives their units back. It looks for the request before fencing, so that
// nothing changes if none is found, unless the person has chosen to release.
func (a *Approver) adopt(ctx context.Context, w *work, results []*Result) {
	if len(results) == 0 {
		return
	}
	ids := make([]string, len(results))
	for i, r := range results {
		ids[i] = r.ID
	}
	requests, err := a.Redis.FindRequests(ctx, w.plan.Scope, ids)
	var unclaimed, claimed []*Result
	for _, r := range results {
		_, found := requests[r.ID]
		switch {
		case err != nil:
			r.failed(err)
		case !found && a.chosen != Release:
			r.set(Refused, texts.Say("approval.no_request"))
		case w.subjects[r.ID].orders.State == reservation.OrderNone:
			unclaimed = append(unclaimed, r)
		default: // FENCED or REJECTED: decided already
			claimed = append(claimed, r)
		}
	}
	// Claimed ones first: fencing takes time, and PostgreSQL could change meanwhile.
	a.adoptClaimed(ctx, w, a.controlled(ctx, w, claimed), requests)
	a.adoptClaimed(ctx, w, a.fence(ctx, w, unclaimed, reasonOrphan), requests)
}

// adoptClaimed runs adopt_orphan.lua and, where it made a hash, compensate.lua.
func (a *Approver) adoptClaimed(ctx context.Context, w *work, results []*Result, requests map[string]redisstore.Request) {
	var nameless []*Result
	results = slices.DeleteFunc(results, func(r *Result) bool {
		_, found := requests[r.ID]
		if !found {
			nameless = append(nameless, r)
		}
		return !found
	})
	a.giveUp(ctx, nameless)
	args := make([]lua.AdoptOrphanArgs, len(results))
	for i, r := range results {
		request := requests[r.ID]
		args[i] = lua.AdoptOrphanArgs{
			ReservationID: r.ID, RequestID: request.RequestID, UserID: request.UserID,
			MessageID: reservation.MessageID(r.ID), SchemaVersion: redisstore.SchemaVersion,
		}
	}
	var adopted []*Result
	var cases []pass.Case
	for i, reply := range a.Redis.AdoptOrphans(ctx, w.plan.Scope, args) {
		r := results[i]
		switch {
		case reply.Err != nil:
			r.failed(reply.Err)
		case reply.Code == lua.AdoptOrphanAdopted:
			s := w.subjects[r.ID]
			s.Reservation.UserID = requests[r.ID].UserID
			adopted = append(adopted, r)
			cases = append(cases, releaseCase(s, nil, cmp.Or(s.orders.Reason, reasonOrphan)))
		case reply.Code == lua.AdoptOrphanHashExists:
			r.set(Moved, texts.Say("approval.exists", "status", orNone(reply.Status)))
		case reply.Code == lua.AdoptOrphanNoMember:
			r.set(Moved, texts.Say("approval.unlisted"))
		default:
			r.set(Refused, refusal("adopt_orphan", reply.Code))
		}
	}
	a.giveBack(ctx, adopted, cases)
}

// giveUp takes orphans whose buyers nobody knows off the indexes. No script can release them. Their units are then
// reserved for nobody, and a recount gives them back.
func (a *Approver) giveUp(ctx context.Context, results []*Result) {
	if len(results) == 0 {
		return
	}
	calls := make([]*lua.Result[lua.UnindexReply], len(results))
	a.Redis.Change(ctx, func(batch *lua.Batch) {
		for i, r := range results {
			calls[i] = batch.Unindex(r.Scope, lua.UnindexArgs{ReservationID: r.ID, Orphan: true})
		}
	})
	for i, r := range results {
		switch reply, err := calls[i].Get(); {
		case err != nil:
			r.failed(err)
		case reply.Status != "":
			r.set(Moved, texts.Say("approval.exists", "status", reply.Status))
		default:
			r.set(Applied, texts.Say("approval.fenced"))
		}
	}
}

// releaseCase is a release as the gate and the scripts take it.
func releaseCase(s subject, path []reservation.Status, reason string) pass.Case {
	index := reservation.ReservationExpiry
	if !s.InExpiry && s.InPending {
		index = reservation.SendPending
	}
	return pass.Case{
		Input: reservation.Input{Member: s.Member, Orders: s.orders, NowMS: s.nowMS}, Index: index,
		Action: reservation.Action{Verb: reservation.VerbRelease, Path: path, Cause: reason, DeferMS: s.nowMS},
	}
}

// controlled refuses the releases that a failed control holds back, and returns the others.
func (a *Approver) controlled(ctx context.Context, w *work, results []*Result) []*Result {
	if a.Controls == nil || len(results) == 0 {
		return results
	}
	cases := make([]pass.Case, len(results))
	for i, r := range results {
		cases[i] = releaseCase(w.subjects[r.ID], nil, "")
	}
	tally := pass.NewTally()
	if _, held := a.Controls.Hold(ctx, cases, tally); len(held) == 0 {
		return results
	}
	pass.Finish(ctx, a.Postgres, tally)
	for _, r := range results { // they are of one scope and rest on the same, so all are held
		if r.set(Refused, texts.Say("approval.control_failed")); tally.Err() != nil {
			r.failed(tally.Err())
		}
	}
	return nil
}

// fence returns the results whose fence stands. An order that was faster wins.
func (a *Approver) fence(ctx context.Context, w *work, results []*Result, reason string) []*Result {
	if results = a.controlled(ctx, w, results); len(results) == 0 {
		return nil
	}
	byID := map[string]*Result{}
	cases := make([]pass.Case, len(results))
	for i, r := range results {
		byID[r.ID] = r
		cases[i] = releaseCase(w.subjects[r.ID], nil, reason)
		r.set(Refused, texts.Say("approval.no_writes"))
	}
	tally := pass.NewTally()
	fenced := a.compensator().Fence(ctx, cases, tally)
	var won []*Result
	for _, c := range fenced.Won {
		won = append(won, byID[c.Member().ID])
	}
	for _, c := range fenced.Lost {
		byID[c.Member().ID].set(Moved, texts.Say("approval.fence_lost"))
	}
	for _, c := range fenced.Halted {
		byID[c.Member().ID].set(Refused, texts.Say("approval.halted"))
	}
	for _, c := range fenced.Unknown {
		byID[c.Member().ID].set(Refused, texts.Say("approval.fence_unknown"))
	}
	if err := tally.Err(); err != nil {
		for _, r := range results {
			if r.Outcome == Refused {
				r.set(Failed, texts.Clauses(r.Detail, texts.Say("approval.error", "error", err)))
			}
		}
	}
	return won
}

func (a *Approver) giveBack(ctx context.Context, results []*Result, cases []pass.Case) {
	for i, applied := range a.compensator().GiveBack(ctx, cases, pass.NewTally()) {
		results[i].judge(applied)
	}
}

func (a *Approver) compensator() *compensator.Compensator {
	return &compensator.Compensator{Worker: pass.Worker{Actor: &pass.Actor{Effects: a.keeper("reconciler")}}, Gate: a.Gate, Events: a.Redis}
}

func refusal(script string, code any) texts.Text {
	return texts.Say("approval.script", "script", script, "code", code)
}
