package reconcile

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/seckill/reconciler/compensator"
	"github.com/seckill/reconciler/internal/rules/purchase"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// page repairs some findings of one step. It reads them again first, and skips those that are gone or held.
func (p *repairer) page(ctx context.Context, items []*item) {
	p.attempt(ctx, p.readAgain(ctx, p.skipHeld(ctx, items)))
}

// attempt carries out the repairs and audits them.
func (p *repairer) attempt(ctx context.Context, items []*item) {
	if len(items) == 0 {
		return
	}
	p.audited(ctx, items, func(ctx context.Context) {
		p.carryOut(ctx, items)
		for i, v := range p.members.read(ctx, queriesOf(items)) {
			if v.err == nil {
				items[i].finding.Repair.After = v.values()
			}
		}
	})
}

func queriesOf(items []*item) []stockcount.MemberQuery {
	queries := make([]stockcount.MemberQuery, len(items))
	for i, it := range items {
		queries[i] = it.query
	}
	return queries
}

// readAgain keeps the items that still show their contradiction.
func (p *repairer) readAgain(ctx context.Context, items []*item) []*item {
	var still []*item
	for i, v := range p.members.read(ctx, queriesOf(items)) {
		f := items[i].finding
		switch {
		case v.err != nil:
			f.skip("it could not be read again")
		case !slices.ContainsFunc(judge(v), func(c contradiction) bool { return c.check == f.Check && c.subject == f.Subject && !c.manual }):
			f.skip("the finding has changed or is gone")
		default:
			items[i].before = &v
			f.Repair.Before = v.values()
			still = append(still, items[i])
		}
	}
	return still
}

// carryOut runs the scripts for the items of one step.
func (p *repairer) carryOut(ctx context.Context, items []*item) {
	each := func(repair func(context.Context, []*item), checks ...string) {
		if of := slices.DeleteFunc(slices.Clone(items), func(i *item) bool { return !slices.Contains(checks, i.finding.Check) }); len(of) > 0 {
			repair(ctx, of)
		}
	}
	each(p.refence, CheckReleaseWithoutClaim)
	each(p.settle, CheckStatusBehind, CheckOrderAfterReleasePending, CheckLeftoverMember)
	each(p.reindex, CheckUnindexedReservation)
	each(p.restore, CheckLostReservation)
	each(p.mark, CheckUserMarkerMismatch)
	each(p.renumber, CheckOrderRenumbered)
}

func (p *repairer) mayMoveStock(ctx context.Context, items []*item) error {
	var scopes []reservation.Scope
	seen := map[reservation.Scope]bool{}
	for _, i := range items {
		if scope := i.query.Scope; !seen[scope] {
			seen[scope], scopes = true, append(scopes, scope)
		}
	}
	return p.guard.MayMoveStock(ctx, scopes)
}

// mayRelease also heeds the halts that stop only releases.
func (p *repairer) mayRelease(ctx context.Context, items []*item) error {
	if err := p.guard.MayRelease(ctx); err != nil {
		return err
	}
	return p.mayMoveStock(ctx, items)
}

func (p *repairer) refence(ctx context.Context, items []*item) {
	requests := make([]reservation.FenceRequest, len(items))
	for k, i := range items {
		requests[k] = reservation.FenceRequest{ID: i.query.ID, Scope: i.query.Scope}
	}
	results, err := p.guard.Refence(ctx, requests)
	byID := map[string]reservation.FenceResult{}
	for _, r := range results {
		byID[r.ID] = r
	}
	for _, i := range items {
		switch r := byID[i.query.ID]; {
		case r.Known && (r.Outcome == reservation.OutcomeFenced || r.Outcome == reservation.OutcomeRejected):
			i.finding.done("fenced again")
		case r.Known:
			i.finding.failed("an order was faster: it is order_after_release now")
		case err != nil:
			i.finding.failed(err.Error())
		default:
			i.finding.failed("a transaction of the consumer holds it: try again")
		}
	}
}

// decidedVerbs need no new claim. A repair never begins a release.
var decidedVerbs = []reservation.Verb{reservation.VerbAdvance, reservation.VerbConfirm, reservation.VerbCompensate, reservation.VerbUnindex}

// settle asks the decision table, and hands what is decided to the compensator.
func (p *repairer) settle(ctx context.Context, items []*item) {
	var chosen []*item
	var cases []worker.Case
	ready := sync.OnceValue(func() error { return p.mayRelease(ctx, items) })
	for _, i := range items {
		in := reservation.Input{Member: i.before.state.Member, Orders: i.before.evidence, Policy: p.options.Policy}
		switch c := (worker.Case{Input: in, Action: reservation.Decide(in), Index: reservation.ReservationExpiry}); {
		case !slices.Contains(decidedVerbs, c.Action.Verb):
			i.finding.skip("the policy leaves it to a person")
		case c.Releases() && ready() != nil:
			i.finding.skip("no stock is moved: " + oneLine(ready().Error()))
		default:
			chosen, cases = append(chosen, i), append(cases, c)
		}
	}
	worker.KeepNumbers(cases, func(v reservation.VersionID) bool { return p.keepsNumbers(ctx, v) })
	c := &compensator.Compensator{Actor: &worker.Actor{Effects: p.mender}, Events: p.mender}
	noteResults(chosen, c.GiveBack(ctx, cases, worker.NewTally()))
}

func (p *repairer) reindex(ctx context.Context, items []*item) {
	chains := make([][]reservation.Effect, len(items))
	for k, i := range items {
		chains[k] = []reservation.Effect{{Op: reservation.OpReindex, Scope: i.query.Scope, ID: i.query.ID}}
	}
	noteResults(items, p.mender.Apply(ctx, chains))
}

// noteResults records how each repair went.
func noteResults(items []*item, results [][]reservation.Applied) {
	for k, applied := range results {
		switch f, last := items[k].finding, worker.Deciding(applied); {
		case last.Done():
			f.done(fmt.Sprintf("%s: %s", last.Effect.Op, last.Code))
		case last.Err != nil:
			f.failed(last.Err.Error())
		default:
			f.failed(fmt.Sprintf("%s was refused: %s", last.Effect.Op, last.Code))
		}
	}
}

// mayRestore skips the reservations that were once released, which are left to an operator. While PostgreSQL has
// changed, it is unknown which those are, so nothing is restored.
func (p *repairer) mayRestore(ctx context.Context, items []*item) (chosen []*item) {
	if len(items) == 0 {
		return nil
	}
	if err := p.mayMoveStock(ctx, items); err != nil {
		skipAll(items, "no stock is moved: ", err)
		return nil
	}
	afterRelease := p.afterRelease(ctx)
	for _, i := range items {
		waits, err := afterRelease(i.query.Ref)
		switch {
		case err != nil:
			i.finding.skip("cannot tell whether it was released before: " + oneLine(err.Error()))
		case waits:
			i.finding.skip("an order_after_release task stands for it")
		default:
			chosen = append(chosen, i)
		}
	}
	return chosen
}

// restore rebuilds the lost reservations that [repairer.mayRestore] has chosen.
func (p *repairer) restore(ctx context.Context, items []*item) {
	requests := make([]reservation.RestoreRequest, len(items))
	for k, i := range items {
		requests[k] = reservation.RestoreRequest{Ref: i.query.Ref, Order: purchase.Of(i.before.record), Counted: p.stillCounted[i.query.Ref]}
	}
	var deficits []*item
	for k, reply := range p.restoreOrders(ctx, requests) {
		f := items[k].finding
		switch {
		case reply.Err != nil:
			f.failed(reply.Err.Error())
		case reply.Deficit:
			deficits = append(deficits, items[k])
		case reply.Done:
			f.done(fmt.Sprintf("restore: %s, %d available", reply.Code, reply.Available))
		default:
			f.failed("restore was refused: " + reply.Code)
		}
	}
	p.failAsDeficits(ctx, deficits)
}

// afterRelease returns the guard's AfterRelease for one page of restores, with one query per bucket.
func (p *repairer) afterRelease(ctx context.Context) func(reservation.Ref) (bool, error) {
	byBucket := map[reservation.Scope]func(id string) bool{}
	return func(ref reservation.Ref) (bool, error) {
		if byBucket[ref.Scope] == nil {
			concerns, err := p.guard.AfterRelease(ctx, ref.Scope)
			if err != nil {
				return false, err
			}
			byBucket[ref.Scope] = concerns
		}
		return byBucket[ref.Scope](ref.ID), nil
	}
}

// mark sets user keys. A user key of another reservation is replaced only if this one outranks it.
func (p *repairer) mark(ctx context.Context, items []*item) {
	var chosen []*item
	var requests []reservation.MarkRequest
	for _, i := range items {
		s := i.before.state
		if s.Marker != "" && !p.outranks(ctx, i) {
			i.finding.skip("the marker names another reservation that may be the user's own: a person decides")
			continue
		}
		chosen = append(chosen, i)
		requests = append(requests, reservation.MarkRequest{Ref: i.query.Ref, UserID: s.Reservation.UserID, Seen: s.Marker})
	}
	if len(requests) == 0 {
		return
	}
	for k, reply := range p.mender.MarkUsers(ctx, requests) {
		f := chosen[k].finding
		switch {
		case reply.Err != nil:
			f.failed(reply.Err.Error())
		case reply.Done:
			f.done("mark_user: " + reply.Code)
		default:
			f.failed("mark_user was refused: " + reply.Code)
		}
	}
}

// outranks reports whether the reservation has an active order, and the one in the user key has none.
func (p *repairer) outranks(ctx context.Context, i *item) bool {
	own := i.before
	if own.state.Reservation.Status != reservation.StatusOrderCreated || own.evidence.State != reservation.OrderExists || !own.evidence.Active {
		return false
	}
	userKey := own.state.Marker
	if reservation.ValidateID(userKey) != nil {
		return false
	}
	other := p.members.read(ctx, []stockcount.MemberQuery{{Scope: i.query.Scope, ID: userKey, UserID: own.state.Reservation.UserID}})[0]
	if other.err != nil {
		return false
	}
	switch other.evidence.State {
	case reservation.OrderExists:
		return !other.evidence.Active
	case reservation.OrderNone, reservation.OrderFenced, reservation.OrderRejected:
		return true
	default:
		return false
	}
}

// renumber corrects claims and hashes. Neither correction depends on the other.
func (p *repairer) renumber(ctx context.Context, items []*item) {
	corrected, err := p.correctClaims(ctx, items)
	var hashes []*item
	var chains [][]reservation.Effect
	for _, i := range items {
		switch {
		case i.before.state.NamesLostOrder(i.before.evidence):
			i.finding.done("removed the number of the lost order")
		case !i.before.claimHasOldNumber() || slices.Contains(corrected, i.query.ID):
			i.finding.done("noted order " + i.before.evidence.OrderID)
		case err != nil:
			i.finding.failed(err.Error())
		default:
			i.finding.failed("the shop is changing the order: try again")
		}
		if chain := i.before.state.Renumber(i.before.evidence); len(chain) > 0 {
			hashes, chains = append(hashes, i), append(chains, chain)
		}
	}
	if len(chains) == 0 {
		return
	}
	for k, applied := range p.mender.Apply(ctx, chains) {
		switch one := applied[0]; {
		case one.Err != nil:
			hashes[k].finding.failed(one.Err.Error())
		case !one.Done():
			hashes[k].finding.failed("renumber was refused: " + one.Code)
		}
	}
}

func (p *repairer) correctClaims(ctx context.Context, items []*item) (corrected []string, err error) {
	var ids []string
	for _, i := range items {
		if i.before.claimHasOldNumber() {
			ids = append(ids, i.query.ID)
		}
	}
	if len(ids) == 0 {
		return nil, nil
	}
	return p.guard.CorrectOrderNumbers(ctx, ids)
}

// values returns the fields that repairs change.
func (v view) values() map[string]any {
	out := v.redis()
	out[evidenceClaim] = v.postgres()[evidenceClaim]
	return out
}
