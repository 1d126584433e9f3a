package rebuild

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// pageLimit is the time that a page of restores gets for its scripts and audit entries, even after an interruption.
const pageLimit = 30 * time.Second

// restoreLanes lets Redis restore one page while PostgreSQL audits another. More lanes are no faster, and a kill loses
// the audit entries of every page under way.
const restoreLanes = 2

// restoreOrders works page by page. A deep repair would keep a finding in memory for every order, and wait to confirm
// that each is lost. It is needed only to fetch units from other buckets.
func (r *run) restoreOrders(ctx context.Context) error {
	waiting, err := r.restoreAll(ctx, activeOrder)
	if err != nil {
		return err
	}
	if err := r.finishTransfers(ctx); err != nil {
		return err
	}
	if len(waiting) > 0 {
		if _, err := r.repair(ctx, r.plan.with(Planned)); err != nil {
			return err
		}
	}
	if _, err := r.restoreAll(ctx, missingOrder); err != nil {
		return err
	}
	if _, err := r.restoreAll(ctx, cancelledOrder); err != nil {
		return err
	}
	refs := waiting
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

// restoreResults covers the orders that have got no unit, and so no record. Without a request result, a retry of theirs
// would be refused permanently, or take a unit as a new request.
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

// restoreAll returns the reservations whose bucket has run out of units.
func (r *run) restoreAll(ctx context.Context, kind holderKind) (waiting []reservation.Ref, _ error) {
	var holders []*holder
	var total int64
	for _, v := range r.plan.with(Planned) {
		holders = append(holders, v.holders[kind]...)
		total += v.held(activeOrder, missingOrder, cancelledOrder)
	}
	lanes := 1 // a page of the other kinds must see the buyers of the earlier pages
	if kind == activeOrder {
		lanes = min(r.postgres.SpareConcurrency(ctx), restoreLanes)
	}
	var mu sync.Mutex
	pages := slices.Collect(slices.Chunk(holders, pageSize))
	err := worker.Each(len(pages), lanes, func(i int) error { // a page that has changed Redis writes its audit entries even if another fails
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
		waiting = append(waiting, deficits...)
		r.restored += len(page)
		r.report(RestoreOrders, texts.Say("rebuild.count", "done", r.restored, "total", total))
		return nil
	})
	return waiting, err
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
	queries := make([]reconcile.MemberQuery, len(requests))
	for i, request := range requests {
		queries[i] = reconcile.MemberQuery{Ref: request.Ref, UserID: request.Order.UserID}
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

// restore leaves a reservation that the script refuses to the verification.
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
				Why: "its bucket is being rebuilt", Outcome: fmt.Sprintf("%s: restore: %s, %d available", reconcile.RepairStateDone, reply.Code, reply.Available),
			})
		}
	}
	return deficits, cmp.Or(err, r.postgres.NoteRepairs(ctx, notes))
}

// runScripts splits a page, so that all lanes together queue only one. Next to buyers, the limiter could hold more back
// for longer than redis.command_timeout. It stops after a part with an error.
func (r *run) runScripts(ctx context.Context, requests []reservation.RestoreRequest) (replies []redisstore.Restored) {
	for part := range slices.Chunk(requests, pageSize/restoreLanes) {
		replies = append(replies, redisstore.Mender{Mendable: r.redis}.Restore(ctx, part)...)
		if slices.ContainsFunc(replies, func(reply redisstore.Restored) bool { return reply.Err != nil }) {
			break
		}
	}
	return replies
}
