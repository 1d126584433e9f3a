package fencer

import (
	"context"
	"fmt"
	"hash/maphash"
	"maps"
	"sync"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// EarlySender sends a lost message once before its reservation expires.
type EarlySender interface {
	SendEarly(ctx context.Context, cases []worker.Case, tally *worker.Tally)
	Refusals(id string) int64
}

// BlockedSends is an optional part of an [EarlySender]. Without it, a message that no broker took waits for the expiry.
type BlockedSends interface {
	EarlySendBlocked(id string) bool
}

// FirstLook walks all undecided reservations, expired or not. It finds out what their buyers wait for, and does what
// [reservation.DecideEarly] allows. The only task that it stores is order_missing. Its memory only saves questions, so a new one is always safe.
// Passes must not overlap.
type FirstLook struct {
	worker.Worker

	// Undecided lists the scopes that have undecided reservations. Those in Held are only read.
	Undecided func(ctx context.Context) (worker.Workable, error)
	// Paused reports whether an operator has paused a job. Nothing is done that the paused job would do.
	Paused    func(ctx context.Context, job string) bool
	Messages  Messages
	Consumers Consumers // nil: every message is searched for
	Settler   Settler
	Sender    EarlySender

	groups   groupWatch
	buyers   map[reservation.Ref]buyer // those without an answer
	answered answered
}

// Pass makes one check.
func (l *FirstLook) Pass(ctx context.Context) (Seen, *worker.Tally) {
	tally := worker.NewTally()
	scopes, err := l.Undecided(ctx)
	if err != nil {
		tally.Failed(fmt.Errorf("list scopes: %w", err))
		return Seen{}, tally
	}
	r := l.walk(ctx, scopes, tally)
	if l.groups.doubt(r.presumed) {
		r = l.walk(ctx, scopes, tally)
	}
	l.groups.refresh(ctx, l.Consumers, idleReading)
	if l.Tasks != nil && !worker.Finish(ctx, l.Tasks, r.missing) {
		tally.Failed(r.missing.Err())
	}
	return l.sumUp(r), tally
}

// round is one walk through the undecided reservations.
type round struct {
	*FirstLook

	readOnly map[reservation.Scope]bool
	found    map[reservation.Ref]buyer
	presumed map[int]int64 // by group: messages that count as queued only for their age
	asked    bool          // the groups were read
	complete bool          // every reservation was seen
	measures func() bool   // the check changes nothing in any scope
	missing  *worker.Tally // the tasks for orders that have disappeared
	done     *worker.Tally // apart from that of the walk: a failed effect hides no buyer
}

func (l *FirstLook) walk(ctx context.Context, in worker.Workable, tally *worker.Tally) *round {
	r := &round{FirstLook: l, readOnly: map[reservation.Scope]bool{}, found: map[reservation.Ref]buyer{}, presumed: map[int]int64{}, done: tally}
	r.measures = sync.OnceValue(func() bool { return l.Policy().FirstLook <= 0 || l.early().Forbidden(ctx) })
	r.missing = worker.NewTally()
	reading := worker.NewTally()
	var scopes []reservation.Scope
	for i, list := range [][]reservation.Scope{in.Scopes, in.Held} {
		for _, s := range list {
			if err := in.Unanswered[s]; err != nil {
				reading.Failed(fmt.Errorf("read the meta and stock of %s: %w", s, err))
				continue
			}
			scopes, r.readOnly[s] = append(scopes, s), i > 0
		}
	}
	walk := worker.Walk{Index: reservation.ReservationExpiry, All: true, Skip: r}
	walk.Each(ctx, l.Pager, scopes, l.Limits, reading, r.check)
	l.answered.endWalk(reading.Complete)
	if r.complete = reading.Complete; reading.HasFailed() { // the fencer reports a damaged scope
		tally.Failed(reading.Err())
	} else if !r.complete {
		tally.Failed(fmt.Errorf("more reservations are undecided than can be read in %s", l.Limits.Time))
	}
	return r
}

// Skips is part of [worker.Skipper]. A check that may act reads an answered reservation again, to take it off the index.
func (r *round) Skips(member reservation.Ref) bool {
	return r.answered.meet(member) && r.onlyMeasures(member.Scope)
}

func (r *round) onlyMeasures(scope reservation.Scope) bool { return r.readOnly[scope] || r.measures() }

func (l *FirstLook) early() worker.Early {
	return worker.Early{Worker: &l.Worker, Paused: l.Paused, Settler: l.Settler, Sender: l.Sender}
}

func (r *round) check(ctx context.Context, pages []reservation.Page, tally *worker.Tally) {
	var inputs []reservation.Input
	policy := r.Policy()
	sends, knowsBlocked := r.Sender.(BlockedSends)
	for _, page := range pages {
		for _, m := range page.Members {
			open := m.Reservation.Status == reservation.StatusEnqueued || m.Reservation.Status.Unsent()
			if open && m.Malformed == nil && page.NowMS >= m.Reservation.ReservedAtMS+CountedFrom(policy).Milliseconds() {
				inputs = append(inputs, reservation.Input{
					Member: m, NowMS: page.NowMS, Refusals: r.Sender.Refusals(m.ID), Policy: policy, EarlySendBlocked: knowsBlocked && sends.EarlySendBlocked(m.ID),
				})
			}
		}
	}
	all := make([]*reservation.Input, len(inputs))
	for i := range inputs {
		all[i] = &inputs[i]
	}
	r.readOrders(ctx, all, tally)
	r.findMessages(ctx, all, tally)
	r.recordOrders(all, policy.FirstLook > 0)
	r.act(ctx, inputs, r.done)
}

// recordOrders remembers the answered reservations, and reports those whose order has disappeared.
func (r *round) recordOrders(inputs []*reservation.Input, reportMissing bool) {
	for _, in := range inputs {
		if state := in.Orders.State; (state == reservation.OrderExists || state == reservation.OrderRejected) && r.onlyMeasures(in.Member.Scope) {
			r.answered.add(refOf(in))
		}
		if m := in.Member; in.Orders.Cause == reservation.CauseOrderMissing && reportMissing && !r.readOnly[m.Scope] {
			r.missing.Task(m.Scope, in.Orders.Cause, in.Orders.Cause, m.ID)
		}
	}
}

func (r *round) readOrders(ctx context.Context, inputs []*reservation.Input, tally *worker.Tally) {
	ids := make([]string, len(inputs))
	for i, in := range inputs {
		ids[i] = in.Member.ID
	}
	orders := worker.ReadOrders(ctx, r.Claims, ids, tally)
	for _, in := range inputs {
		in.Orders = orders.Of(in.Member)
	}
}

// findMessages notes the buyers without an answer. It searches, in one sweep, only for the messages that neither the
// offsets nor an earlier search explain. Only those get evidence, so nothing is sent on an old finding.
func (r *round) findMessages(ctx context.Context, inputs []*reservation.Input, tally *worker.Tally) {
	var sought []*reservation.Input
	var queries []reservation.MessageQuery
	nowMS := int64(0)
	for _, in := range inputs {
		if in.Orders.State != reservation.OrderNone {
			continue
		}
		if b, explained := r.explain(ctx, in); explained {
			r.note(in, b)
			continue
		}
		sought, queries, nowMS = append(sought, in), append(queries, in.Member.InScope().MessageQuery()), max(nowMS, in.NowMS)
	}
	if len(sought) == 0 {
		return
	}
	messages := r.Messages.Gather(ctx, nowMS, queries)
	r.readOrders(ctx, sought, tally) // a consumer may have made one meanwhile
	for _, in := range sought {
		if in.Messages = messages[in.Member.Reservation.MessageID]; in.Orders.State == reservation.OrderNone {
			r.note(in, r.searched(in))
		}
	}
}

func (r *round) act(ctx context.Context, inputs []reservation.Input, tally *worker.Tally) {
	var cases []worker.Case
	for _, in := range inputs {
		if a, ok := reservation.DecideEarly(in); ok && !r.readOnly[in.Member.Scope] {
			cases = append(cases, worker.Case{Input: in, Action: a, Index: reservation.ReservationExpiry})
		}
	}
	r.early().Carry(ctx, cases, tally)
}

// answered remembers reservations that have an order or a rejection, and that stay in the index because the check may
// not change them. Beside an unchanged consumer those are nearly all, so each is kept as a fingerprint of 64 bits.
// The zero value is ready.
type answered struct {
	metIn map[uint64]int32 // the walk that last met it
	walk  int32
}

// keptForWalks bounds the memory while no walk gets through, as beside a scope that cannot be read.
const keptForWalks = 100

var fingerprintSeed = maphash.MakeSeed()

func (a *answered) add(ref reservation.Ref) {
	if a.metIn == nil {
		a.metIn = map[uint64]int32{}
	}
	a.metIn[maphash.Comparable(fingerprintSeed, ref)] = a.walk
}

// meet reports whether the reservation is remembered, and notes that it is still in the index.
func (a *answered) meet(ref reservation.Ref) bool {
	fingerprint := maphash.Comparable(fingerprintSeed, ref)
	_, known := a.metIn[fingerprint]
	if known {
		a.metIn[fingerprint] = a.walk
	}
	return known
}

// endWalk forgets those that have left the index. A walk that ran out of time keeps its work, so the next gets further.
func (a *answered) endWalk(complete bool) {
	maps.DeleteFunc(a.metIn, func(_ uint64, met int32) bool { return complete && met != a.walk || a.walk-met >= keptForWalks })
	if a.walk++; len(a.metIn) == 0 {
		a.metIn = nil // a map never shrinks
	}
}
