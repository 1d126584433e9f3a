package rebuild

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// pageLimit is the time that a page of restores gets for its scripts and audit entries, even after an interruption.
const pageLimit = 30 * time.Second

// restoreLanes lets Redis restore one page while PostgreSQL audits another. More lanes are no faster, and a kill loses
// the audit entries of every page under way.
const restoreLanes = 2

// restoreOrders recreates the holders' reservations, each of which takes a unit. Active orders come first, so that the
// other kinds get only the units that remain.
//
// A deep repair could restore the orders too, but would keep a finding in memory for each, and wait to confirm it.
// It is used only if a bucket runs out, because it can fetch units from other buckets.
func (r *run) restoreOrders(ctx context.Context) error {
	withoutUnit, err := r.restoreAll(ctx, activeOrder)
	if err != nil {
		return err
	}

	if err := r.finishTransfers(ctx); err != nil {
		return err
	}

	if len(withoutUnit) > 0 {
		if _, err := r.repair(ctx, r.plan.with(Planned)); err != nil {
			return err
		}
	}

	if _, err := r.restoreAll(ctx, missingOrder); err != nil {
		return err
	}

	if err := r.moveTowardLevel(ctx, transfer.Books.Withholdings); err != nil {
		return err
	}

	if _, err := r.restoreAll(ctx, cancelledOrder); err != nil {
		return err
	}

	refs := withoutUnit
	for _, v := range r.plan.with(Planned) {
		refs = append(refs, v.cancelled...)
	}

	for page := range slices.Chunk(refs, pageSize) {
		if err := r.restoreResults(ctx, page); err != nil {
			return err
		}
	}

	return nil
}

// restoreResults recreates the request results of orders that may have got no unit, and so no reservation. Without a request
// result, the buyer's retry would be refused permanently, or take a unit as a new request.
func (r *run) restoreResults(ctx context.Context, refs []reservation.Ref) error {
	ids := make([]string, len(refs))
	for i, ref := range refs {
		ids[i] = ref.ID
	}

	records, err := r.postgres.Records(ctx, ids)
	if err != nil {
		return err
	}

	var requests []reservation.RestoreRequest
	for _, ref := range refs {
		if o, kind, ordered := purchaseOf(records[ref.ID]); ordered && missingColumn(o) == "" {
			o.Active = kind == activeOrder
			requests = append(requests, reservation.RestoreRequest{Ref: ref, Order: o})
		}
	}

	if err := r.mayWrite(ctx); err != nil {
		return err
	}

	for i, reply := range (redisstore.Mender{Mendable: r.redis}).RestoreResults(ctx, requests) {
		if reply.Err != nil {
			return fmt.Errorf("restore the request result of reservation %s: %w", requests[i].ID, reply.Err)
		}
	}

	return nil
}

// restoreAll restores the holders of one kind, and returns those whose bucket had no unit left.
func (r *run) restoreAll(ctx context.Context, kind holderKind) (withoutUnit []reservation.Ref, _ error) {
	var holders []*holder
	var total int64
	for _, v := range r.plan.with(Planned) {
		holders = append(holders, v.holders[kind]...)
		total += v.held(activeOrder, missingOrder, cancelledOrder)
	}

	// Only active orders are restored concurrently. For the others, [run.withoutRepeatBuyers] must see the earlier pages.
	lanes := 1
	if kind == activeOrder {
		lanes = min(r.postgres.SpareConcurrency(ctx), restoreLanes)
	}

	var mu sync.Mutex
	pages := slices.Collect(slices.Chunk(holders, pageSize))
	err := worker.Each(len(pages), lanes, func(i int) error {
		page := pages[i]
		requests, err := r.requests(ctx, page, kind)
		if err != nil {
			return err
		}

		deficits, err := r.restore(ctx, requests)
		if err != nil {
			return err
		}

		mu.Lock()
		defer mu.Unlock()

		withoutUnit = append(withoutUnit, deficits...)
		r.restored += len(page)
		r.report(RestoreOrders, texts.Say("rebuild.count", "done", r.restored, "total", total))
		return nil
	})

	return withoutUnit, err
}

func (r *run) requests(ctx context.Context, holders []*holder, kind holderKind) ([]reservation.RestoreRequest, error) {
	requests := make([]reservation.RestoreRequest, len(holders))
	for i, h := range holders {
		requests[i] = h.request()
	}
	if kind == activeOrder {
		return requests, nil
	}
	return r.withoutRepeatBuyers(ctx, requests)
}

// withoutRepeatBuyers leaves out buyers who already hold a unit. They could buy again only because their earlier unit was returned.
func (r *run) withoutRepeatBuyers(ctx context.Context, requests []reservation.RestoreRequest) (kept []reservation.RestoreRequest, _ error) {
	queries := make([]stockcount.MemberQuery, len(requests))
	for i, request := range requests {
		queries[i] = stockcount.MemberQuery{Ref: request.Ref, UserID: request.Order.UserID}
	}

	seen := map[string]bool{}
	for i, state := range r.redis.MemberStates(ctx, queries) {
		if state.Err != nil {
			return nil, state.Err
		}
		userKey := r.redis.Keys().User(queries[i].Scope, queries[i].UserID)
		if state.Missing && state.Marker == "" && !seen[userKey] {
			kept = append(kept, requests[i])
		}
		seen[userKey] = true
	}

	return kept, nil
}

// restore restores and audits one page, and returns the reservations for which no unit was left. A reservation that the
// script refuses for another reason is reported later, by [run.verify].
func (r *run) restore(ctx context.Context, requests []reservation.RestoreRequest) (deficits []reservation.Ref, err error) {
	var scopes []reservation.Scope
	for _, request := range requests {
		if !slices.Contains(scopes, request.Scope) {
			scopes = append(scopes, request.Scope)
		}
	}

	if err := cmp.Or(r.mayWrite(ctx), r.authority.MayMoveStock(ctx, scopes)); err != nil {
		return nil, err
	}

	// A page that has changed Redis must write its audit entries, even if the rebuild is interrupted or another page fails.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), pageLimit)
	defer cancel()

	var notes []reconcile.RepairNote
	for i, reply := range r.runScripts(ctx, requests) {
		switch request := requests[i]; {
		case reply.Err != nil:
			err = fmt.Errorf("restore reservation %s: %w", request.ID, reply.Err)
		case reply.Code == lua.RestoreDeficit:
			deficits = append(deficits, request.Ref)
		case reply.Code == lua.RestoreWithUnit, reply.Code == lua.RestoreHashOnly:
			notes = append(notes, reconcile.RepairNote{
				Stage: reconcile.RepairEnded, Actor: r.actor, RunID: r.id, Check: reconcile.CheckLostReservation, Scope: request.Scope, Subject: request.ID,
				Why: pgstore.ReasonRebuilt, Outcome: fmt.Sprintf("%s: restore: %s, %d available", reconcile.RepairStateDone, reply.Code, reply.Available),
			})
		}
	}
	auditErr := r.postgres.NoteRepairs(ctx, notes)

	return deficits, cmp.Or(err, auditErr)
}

// runScripts sends a page to Redis in parts, and stops after a part with an error. Two lanes with parts of 250 queue at most
// 500 scripts. While buyers load Redis, the rate limiter could delay a longer queue beyond redis.command_timeout.
func (r *run) runScripts(ctx context.Context, requests []reservation.RestoreRequest) (replies []redisstore.Restored) {
	for part := range slices.Chunk(requests, pageSize/restoreLanes) {
		replies = append(replies, redisstore.Mender{Mendable: r.redis}.Restore(ctx, part)...)
		if slices.ContainsFunc(replies, func(reply redisstore.Restored) bool { return reply.Err != nil }) {
			break
		}
	}
	return replies
}
