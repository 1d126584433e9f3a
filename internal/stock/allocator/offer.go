// Package allocator decides who gets a freed unit, and keeps the stock that Redis offers equal to the shop's free stock
// (docs/operate/stock.md).
//
// It changes a version's units only through its level of withheld units and the journal of stock adjustments, which package
// transfer applies. A freed unit that the level, an order or a withdrawal is waiting for is handed over in the script that
// frees it, so it never goes on sale.
package allocator

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reservation"
)

// Filler wires the planner and the worker of transfers. A counter of their own tells them whether a donor can spare its units.
func (al *Allocator) Filler() *transfer.Filler {
	drift := al.Counter()
	drift.Authority = al.guard
	return &transfer.Filler{
		Planner: &transfer.Planner{Journal: al.postgres, Stocks: al, Drift: drift},
		Worker:  &transfer.Worker{Journal: al.postgres, Stocks: al, Drift: drift, Tasks: al.postgres},
		Actor:   al.actor,
	}
}

// finish carries out the version's stock adjustments, as far as units are available.
func (al *Allocator) finish(ctx context.Context, v reservation.VersionID) error {
	return al.Filler().FinishTransfers(ctx, []reservation.Scope{v.Scope(0)}, al.fillsDeficit())
}

// taker is an order that lacks a unit, a booked withdrawal whose units are not all out, or a level that is not reached.
type taker struct {
	scope reservation.Scope
	order reservation.RestoreRequest // without an ID for the others
	leg   reservation.TakerLeg
	lacks int64
	route bool // it only carries the units to a taker in another bucket
}

// name stays the same as long as the taker asks for the same.
type name struct {
	scope reservation.Scope
	order reservation.Ref
	leg   reservation.TakerLeg
}

func (t taker) name() name    { return name{t.scope, t.order.Ref, t.leg} }
func (t taker) isOrder() bool { return t.order.ID != "" }

func (t taker) asTakers() *reservation.Takers {
	if t.isOrder() {
		return &reservation.Takers{Orders: []reservation.RestoreRequest{t.order}}
	}
	return &reservation.Takers{Legs: []reservation.TakerLeg{t.leg}}
}

// queue is the takers of a version: its level, then withdrawals, then orders.
type queue struct {
	level   untaken
	takers  []taker
	version transfer.Version
}

// reaches reports whether a unit of a bucket may go to a taker in another. A withdrawal draws on every bucket that
// can sell, or Redis would offer a unit that the shop lacks. An order does so only with fill.
func (q *queue) reaches(from reservation.Scope, t taker, fill bool) bool {
	if !t.isOrder() {
		fill = !slices.ContainsFunc(q.version.Buckets, func(b reservation.Bucket) bool { return b.ID == from.Bucket && b.State == reservation.ScopeClosed })
	}
	return fill && q.version.MayTransfer(from.Bucket, t.scope.Bucket)
}

// readQueues reads the takers of the versions afresh. Where nothing is owed, that is one query for all.
func (al *Allocator) readQueues(ctx context.Context, versions []reservation.VersionID) (map[reservation.VersionID]*queue, error) {
	owed, err := al.postgres.Owed(ctx, versions)
	if err != nil {
		return nil, err
	}
	queues := map[reservation.VersionID]*queue{}
	for id, o := range owed {
		live, err := al.postgres.Versions(ctx, transfer.FilterOf(id))
		if err != nil {
			return nil, err
		}
		if len(live) == 0 {
			continue
		}
		q := &queue{version: live[0]}
		if q.takers, err = al.lackingOrders(ctx, o.Orders); err != nil {
			return nil, err
		}
		if o.Withdrawals {
			books := q.version.Keep(al.ReadTransfers(ctx, q.version.Queries()))
			q.level = untakenOf(books)
			q.takers = append(owedWithdrawals(books), q.takers...)
		}

		q.takers = slices.DeleteFunc(q.takers, q.held)
		if len(q.takers) > 0 || q.level.lacks > 0 {
			queues[id] = q
		}
	}
	return queues, nil
}

func (q *queue) held(t taker) bool {
	return slices.ContainsFunc(q.version.Buckets, func(b reservation.Bucket) bool { return b.ID == t.scope.Bucket && b.Held })
}

// owedWithdrawals passes over a bucket that cannot be read, so that its trouble holds up no other.
func owedWithdrawals(books transfer.Books) (takers []taker) {
	for _, p := range books.Pairs() {
		if t := p.Transfer; owes(p) {
			takers = append(takers, taker{scope: t.Scope(), leg: reservation.TakerLeg{TransferID: t.ID, Label: t.Label(), Target: t.Booked}, lacks: -p.InTransit()})
		}
	}
	return takers
}

// owes reports whether the pair is a booked withdrawal whose bucket, as it was read, has not given all the units yet.
func owes(p transfer.Pair) bool {
	bucket := p.Donor
	readable := bucket.Err == nil && bucket.WrongData == "" && bucket.State != "" && bucket.State != transfer.StateGivenUp
	return p.Transfer.Receiver == transfer.Shop && readable && p.InTransit() < 0
}

// lackingOrders returns the noted orders that may take a unit now, and forgets those that no longer lack one.
func (al *Allocator) lackingOrders(ctx context.Context, noted []reservation.Ref) (takers []taker, _ error) {
	lacking, served, others, err := al.readOrders(ctx, noted, restorable)
	if err == nil && len(served)+len(others) > 0 {
		err = al.postgres.ForgetOrdersWithoutUnit(ctx, served, others, al.actor)
	}
	if err != nil {
		return nil, err
	}
	rules := map[reservation.Scope]restoreRules{}
	for _, r := range lacking {
		if _, read := rules[r.Scope]; !read {
			rules[r.Scope] = al.readRestoreRules(ctx, r.Scope)
		}
		if rules[r.Scope].allow(r.ID) {
			r.Order.CreatedAt = cmp.Or(r.Order.CreatedAt, rules[r.Scope].now)
			takers = append(takers, taker{scope: r.Scope, order: r, lacks: 1})
		}
	}
	return takers, nil
}

// restorable reports whether the record is an active order of the scope that names its user and request.
func restorable(scope reservation.Scope, record reservation.Record) bool {
	if len(record.Orders) == 0 {
		return false
	}
	o := record.Orders[0]
	evidence := reservation.ClassifyOrders(scope, o.UserID, record)
	return evidence.State == reservation.OrderExists && evidence.Active &&
		reservation.ValidateBuyerID(o.UserID) == nil && reservation.ValidateBuyerID(o.RequestID) == nil
}

// restorableHere also asks that PostgreSQL names the version. Otherwise the order may have its unit in another.
func restorableHere(scope reservation.Scope, record reservation.Record) bool {
	return restorable(scope, record) && (record.Orders[0].Version >= 0 || record.Claim != nil && record.Claim.Version >= 0)
}

// restoreRules is what every restore in a scope obeys. The zero value allows none.
type restoreRules struct {
	now          time.Time            // of the scope's node
	afterRelease func(id string) bool // those are left to an operator
}

func (r restoreRules) allow(id string) bool {
	return !r.now.IsZero() && !r.afterRelease(id)
}

// readRestoreRules allows nothing during a halt or an outage. Whoever met that reports it, and the orders stay noted.
func (al *Allocator) readRestoreRules(ctx context.Context, scope reservation.Scope) restoreRules {
	if al.guard.MayMoveStock(ctx, []reservation.Scope{scope}) != nil {
		return restoreRules{}
	}
	afterRelease, err := al.guard.AfterRelease(ctx, scope)
	nowMS, clockErr := al.redis.Now(ctx, scope)
	if err != nil || clockErr != nil {
		return restoreRules{}
	}
	return restoreRules{time.UnixMilli(nowMS), afterRelease}
}

// Note records those of the reservations whose order is active and has no unit. They get the next free ones.
func (al *Allocator) Note(ctx context.Context, suspects []reservation.Ref) error {
	refs, err := al.withoutHash(ctx, suspects)
	if err != nil || len(refs) == 0 {
		return err
	}
	return al.postgres.NoteLatePayments(ctx, refs, al.actor)
}

// withoutHash keeps the reservations whose order is active, and of which Redis has no hash.
func (al *Allocator) withoutHash(ctx context.Context, suspects []reservation.Ref) (refs []reservation.Ref, _ error) {
	const page = 500
	for some := range slices.Chunk(suspects, page) {
		lacking, _, _, err := al.readOrders(ctx, some, restorableHere)
		if err == nil {
			some, err = al.inNoOtherBucket(ctx, lacking)
		}
		if err != nil {
			return nil, err
		}
		refs = append(refs, some...)
	}
	return refs, nil
}

// inNoOtherBucket drops the orders whose reservation is in another bucket, or may be. If an order names no bucket, its
// user tells it, and staff may have changed the user. The reconciliation reports those.
func (al *Allocator) inNoOtherBucket(ctx context.Context, lacking []reservation.RestoreRequest) (refs []reservation.Ref, _ error) {
	buckets := map[reservation.VersionID]int64{}
	var elsewhere []reservation.Ref
	for _, r := range lacking {
		if refs = append(refs, r.Ref); r.Order.Bucket >= 0 {
			continue
		}
		id := r.Scope.VersionID()
		if _, read := buckets[id]; !read {
			live, err := al.postgres.Versions(ctx, transfer.FilterOf(id))
			if err != nil {
				return nil, err
			}
			if buckets[id] = 0; len(live) > 0 {
				buckets[id] = live[0].Count
			}
		}
		for bucket := range buckets[id] {
			elsewhere = append(elsewhere, reservation.Ref{Scope: id.Scope(bucket), ID: r.ID})
		}
	}
	there := map[string]bool{}
	for i, reply := range al.redis.Held(ctx, elsewhere) {
		if reply.There || reply.Err != nil {
			there[elsewhere[i].ID] = true
		}
	}
	return slices.DeleteFunc(refs, func(r reservation.Ref) bool { return there[r.ID] }), nil
}

// Serve gives the noted orders of the versions the units that are available, and counts the orders that got one.
func (al *Allocator) Serve(ctx context.Context, versions []reservation.VersionID) (served int, _ error) {
	awaited, err := al.postgres.VersionsWithWaitingOrders(ctx)
	versions = slices.DeleteFunc(awaited, func(v reservation.VersionID) bool { return !slices.Contains(versions, v) })
	if err != nil || len(versions) == 0 {
		return 0, err
	}

	queues, err := al.readQueues(ctx, versions)
	if err != nil {
		return 0, err
	}

	for _, q := range queues {
		orders, serveErr := al.serve(ctx, q)
		served += orders
		err = errors.Join(err, serveErr)
	}

	_, afterErr := al.readQueues(ctx, versions) // forgets those that were served
	return served, errors.Join(err, afterErr)
}

func (al *Allocator) serve(ctx context.Context, q *queue) (served int, err error) {
	var requests []reservation.RestoreRequest
	for _, t := range q.takers {
		if t.isOrder() {
			requests = append(requests, t.order)
		}
	}
	short := map[reservation.Scope]int64{}
	var refused []reservation.Ref
	for i, reply := range (redisstore.Mender{Mendable: al.redis}).RestoreOrders(ctx, requests) {
		switch {
		case reply.Err != nil:
			err = reply.Err
		case reply.Deficit:
			short[requests[i].Scope]++
		case !reply.Done: // damaged data, which the reconciliation reports
			refused = append(refused, requests[i].Ref)
		default:
			served++
		}
	}
	if len(refused) > 0 {
		err = errors.Join(err, al.postgres.ForgetOrdersWithoutUnit(ctx, nil, refused, al.actor))
	}
	if !al.fillsDeficit() || q.version.Count == 1 {
		return served, err
	}
	for scope, units := range short {
		_, fillErr := al.Filler().FillDeficit(ctx, scope, units)
		err = errors.Join(err, fillErr)
	}
	return served, err
}
