// Package compensator is the only place that releases reservations: for workers, repairs and approvals.
//
// A release has three steps: fence the reservation in PostgreSQL, set it to RELEASE_PENDING or REJECTED,
// and compensate, which is idempotent. A crash between them loses nothing: the claim shows the fence, and
// the reservation stays in reservation_expiry. The [FenceGate] is the only way to a fence.
//
// The fencer calls [Compensator.Settle] for its releases. [Compensator.Pass] picks up what a crash, a halt
// or a rejecting consumer left behind.
//
// The package is a part of the daemon and no library: its signatures name types that other modules cannot import.
package compensator

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// Gate is what the compensator needs of a [FenceGate].
type Gate interface {
	Ready(ctx context.Context, scopes []reservation.Scope) error
	Fence(ctx context.Context, cases []worker.Case, tally *worker.Tally) Fenced
}

// Events tells gateways that units are available again.
type Events interface {
	PublishAvailable(ctx context.Context, scopes []reservation.Scope) error
}

// Compensator releases reservations whose claim allows it.
type Compensator struct {
	worker.Worker

	Gate   Gate
	Events Events

	settling sync.Map // the reservations that a call of Settle has taken
}

// Settle releases, compensates or confirms. A case that loses its fence is decided again.
func (c *Compensator) Settle(ctx context.Context, cases []worker.Case, tally *worker.Tally) {
	if len(cases) == 0 || c.Actor.Observe.Now(ctx) {
		return
	}
	cases, done := c.take(cases)
	defer done()
	for decisions := 1; len(cases) > 0; decisions++ {
		if slices.ContainsFunc(cases, worker.Case.Releases) {
			if err := c.Gate.Ready(ctx, worker.ScopesOf(cases)); err != nil {
				cases = c.hold(ctx, cases, err, tally)
			}
		}
		releases, settled := worker.SplitByVerb(cases, reservation.VerbRelease)
		// These go first. Fencing may take long, and PostgreSQL could change after the check above.
		c.Actor.Record(ctx, settled, c.GiveBack(ctx, settled, tally), tally)
		fenced := c.release(ctx, releases, tally)
		if decisions == maxDecisions {
			c.Actor.Defer(ctx, fenced.Lost, tally)
			return
		}
		cases = c.decideAgain(ctx, fenced.Lost, tally)
	}
}

// take leaves out the cases that another call is settling. A second release of a reservation, though harmless, costs
// Redis four times as much as the first.
func (c *Compensator) take(cases []worker.Case) (taken []worker.Case, done func()) {
	var refs []reservation.Ref
	taken = slices.DeleteFunc(slices.Clone(cases), func(k worker.Case) bool {
		ref := reservation.Ref{Scope: k.Input.Member.Scope, ID: k.Input.Member.ID}
		_, busy := c.settling.LoadOrStore(ref, nil)
		if !busy {
			refs = append(refs, ref)
		}
		return busy
	})
	return taken, func() {
		for _, ref := range refs {
			c.settling.Delete(ref)
		}
	}
}

// Skips is part of [worker.Skipper]. It skips a reservation that is being settled, since its hash is about to change.
func (c *Compensator) Skips(member reservation.Ref) bool {
	_, busy := c.settling.Load(member)
	return busy
}

// release fences the cases and releases the units of those that won.
func (c *Compensator) release(ctx context.Context, releases []worker.Case, tally *worker.Tally) Fenced {
	released := make(chan struct{})
	defer close(released)
	fenced := c.fence(ctx, releases, tally, released)
	c.Actor.Defer(ctx, append(fenced.Unknown, fenced.Halted...), tally)
	c.Actor.Record(ctx, fenced.Won, c.GiveBack(ctx, fenced.Won, tally), tally)
	return fenced
}

// Fence is the first step of a release. It leaves out the scopes in which Redis takes no writes.
func (c *Compensator) Fence(ctx context.Context, releases []worker.Case, tally *worker.Tally) Fenced {
	return c.fence(ctx, releases, tally, nil)
}

func (c *Compensator) fence(ctx context.Context, releases []worker.Case, tally *worker.Tally, released <-chan struct{}) Fenced {
	if releases = c.Actor.Writable(ctx, releases, tally); len(releases) == 0 {
		return Fenced{}
	}
	if gate, ok := c.Gate.(*FenceGate); ok {
		return gate.fenceFor(ctx, releases, tally, released)
	}
	return c.Gate.Fence(ctx, releases, tally)
}

// GiveBack carries out cases whose claim is decided, and tells gateways of the units that came back.
// The gate must have been ready after those claims were read or made.
func (c *Compensator) GiveBack(ctx context.Context, cases []worker.Case, tally *worker.Tally) [][]reservation.Applied {
	results := c.Actor.Apply(ctx, cases)
	restocked := map[reservation.Scope]bool{}
	for i, chain := range results {
		if cases[i].Releases() && chain[len(chain)-1].Done() {
			restocked[cases[i].Member().Scope] = true
		}
	}
	if len(restocked) > 0 && c.Events.PublishAvailable(ctx, slices.Collect(maps.Keys(restocked))) != nil {
		tally.Did(worker.DoneNoticeLost, len(restocked)) // a gateway's sold-out hint ends by itself a moment later
	}
	return results
}

// hold defers the cases that move stock and returns the others. Reservations that are already fenced wait
// too: without the trigger a claim stops no order.
func (c *Compensator) hold(ctx context.Context, cases []worker.Case, err error, tally *worker.Tally) []worker.Case {
	tally.Failed(fmt.Errorf("nothing is released: %w", err))
	// The identity check opens postgres_changed itself. Reporting it here could reopen a lifted halt.
	notReady, known := errors.AsType[*NotReadyError](err)
	if known && notReady.Kind == reservation.TaskFenceNotReady {
		tally.Task(reservation.Scope{}, notReady.Kind, notReady.Kind, "")
	}
	everywhere := !known || len(notReady.Only) == 0
	held, others := worker.Split(cases, func(c *worker.Case) bool {
		return c.Releases() && (everywhere || slices.Contains(notReady.Only, c.Member().Scope))
	})
	tally.Did(worker.DoneHalted, len(held))
	c.Actor.Defer(ctx, held, tally)
	return others
}

// Pass settles the due reservations in RELEASE_PENDING and REJECTED. It leaves the others to the fencer.
func (c *Compensator) Pass(ctx context.Context) (*worker.Tally, error) {
	return c.Through(ctx, reservation.ReservationExpiry, c.settlePages)
}

func (c *Compensator) settlePages(ctx context.Context, pages []reservation.Page, tally *worker.Tally) {
	var ids []string
	for i := range pages {
		pages[i].Members = slices.DeleteFunc(pages[i].Members, func(m reservation.Member) bool {
			return m.Missing || m.Malformed != nil || !m.Reservation.Status.Releasing()
		})
		ids = append(ids, pages[i].NeedOrders()...)
	}
	orders, policy := worker.ReadOrders(ctx, c.Claims, ids, tally), c.Policy()
	cases := make([]worker.Case, 0, len(ids))
	for _, page := range pages {
		for _, m := range page.Members {
			in := reservation.Input{Member: m, Orders: orders.Of(m), NowMS: page.NowMS, Policy: policy}
			cases = append(cases, worker.Decide(in, reservation.ReservationExpiry, tally))
		}
	}
	waits, cases := worker.SplitByVerb(cases, reservation.VerbWait)
	c.Actor.Carry(ctx, waits, tally)
	c.Settle(ctx, c.Controlled(ctx, cases, tally), tally)
}

// maxDecisions bounds how often one pass decides a reservation that keeps losing its fence.
const maxDecisions = 3

func (c *Compensator) decideAgain(ctx context.Context, lost []worker.Case, tally *worker.Tally) []worker.Case {
	ids := make([]string, len(lost))
	for i, k := range lost {
		ids[i] = k.Member().ID
	}
	orders := worker.ReadOrders(ctx, c.Claims, ids, tally)
	again := make([]worker.Case, len(lost))
	for i, k := range lost {
		k.Input.Orders = orders.Of(k.Member())
		again[i] = worker.Decide(k.Input, k.Index, tally)
	}
	tally.Seen -= len(lost) // the same members, seen before
	return again
}
