// Package reselling applies the stock rule of package ledger to the versions on sale. It withholds the units that the shop lacks,
// restores them, and with returns.enabled puts the units of cancelled orders on sale again (docs/operate/stock.md).
//
// A sweep first serves late payments (late_payments.go). Then it takes these steps for each version:
//
//  1. Find the cancelled orders whose reservations still hold a unit (find.go), and any other sign of a gap (follow.go).
//  2. Check each order, and count the version (decide.go).
//  3. Wait until the gap and the cancellations have lasted for returns.grace, and give out the room (gate.go).
//  4. Obey the halts and the reselling limit (waiver.go), write the audit entry, and run return.lua (return_units.go).
//  5. Withhold or restore units (follow.go).
//
// Between the sweeps, a [Restorer] puts withheld units back on sale as soon as the shop has them.
//
// PostgreSQL says what should be, and the hash says what is. Nothing records that a unit was returned, because a
// failover of Redis would make that record wrong. Every pass compares the two again.
package reselling

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/pgauthority"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/required"
	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stock/allocator"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// Reseller makes passes, one at a time. Its memory only delays returns, so a new one is always safe.
type Reseller struct {
	redis     *redisstore.Store
	postgres  *pgstore.Store
	authority *pgauthority.Verifier
	allocator *allocator.Allocator
	settings  func() config.Config

	// These are set by [Reseller.For].
	actor   string         // for the audit trail
	effects worker.Effects // runs the scripts
	observe worker.Observing

	// These are the memory from one sweep to the next.
	cancelledSince map[hashVersion]time.Time // when each order's grace began
	settled        map[reservation.Scope]settledOrders
	cancelledLines map[reservation.VersionID]map[reservation.Ref]int // a line that disappears may be a late payment
	reviews        map[reservation.VersionID]review
	tallies        map[reservation.VersionID]tallyMemory
	gaps           map[reservation.VersionID]ledger.Gaps // of the versions that have a move to make
	suspectSince   map[reservation.VersionID]time.Time   // see [sweep.holdSuspect]

	stocks          pgstore.StockWatch
	allLevelsReadAt time.Time // see [sweep.findBeyondLevel]

	restUntil time.Time
	last      Outcome // repeated while resting

	in       reservation.Selection
	isolated map[reservation.Selection]*Reseller // by SKU: see slow_skus.go
	slowAt   time.Time                           // when a read was last slow
}

// Deps are what a [Reseller] needs. All are required.
type Deps struct {
	Redis     *redisstore.Store
	Postgres  *pgstore.Store
	Authority *pgauthority.Verifier
	Allocator *allocator.Allocator
	Settings  func() config.Config
}

// New returns a reseller for [Reseller.Look] and [Reseller.For]. It fails if a dependency is missing.
func New(d Deps) (*Reseller, error) {
	if err := required.Fields(d); err != nil {
		return nil, err
	}
	return &Reseller{redis: d.Redis, postgres: d.Postgres, authority: d.Authority, allocator: d.Allocator, settings: d.Settings, effects: d.Redis}, nil
}

// For returns a reseller with an empty memory, for the passes of one job or command.
func (r *Reseller) For(actor string, effects worker.Effects, observe worker.Observing) *Reseller {
	return &Reseller{
		redis: r.redis, postgres: r.postgres, authority: r.authority, allocator: r.allocator, settings: r.settings,
		actor: actor, effects: effects, observe: observe, isolated: map[reservation.Selection]*Reseller{},
	}
}

// hashVersion is a hash as it was written at one time. One that is written again gets a new grace.
type hashVersion struct {
	reservation.Ref
	updatedAtMS int64
}

// Look finds the cancelled orders that hold a unit, and what each waits for. It changes nothing and ignores the grace.
func (r *Reseller) Look(ctx context.Context, in reservation.Selection) Outcome {
	s := &sweep{Reseller: r.For("", nil, nil), policy: r.settings().Returns, resells: true}
	s.in = in
	s.policy.Grace = 0
	s.run(ctx)
	return s.out
}

// Pass is a scheduled pass. Searching should take a tenth of the time: after long searches, the next calls only
// repeat what waits.
func (r *Reseller) Pass(ctx context.Context) Outcome {
	isolated := slices.Collect(maps.Values(r.isolated)) // without those that this pass adds
	return r.passIsolated(ctx, isolated, r.passUnlessResting(ctx))
}

func (r *Reseller) passUnlessResting(ctx context.Context) Outcome {
	if time.Now().Before(r.restUntil) {
		return r.last
	}

	// If the grace is a multiple of the interval, a pass starts just before it ends. A short wait saves a whole interval.
	r.awaitGrace(ctx, r.settings().Returns.Every/5)
	began := time.Now()
	s := r.sweep(ctx, &sweep{})
	searched := time.Since(began) - s.writing

	// Other SKUs wait for an isolated one, so it also rests for slow reads that fail or return no unit.
	delaysOthers := !r.in.All() && len(s.slow) > 0 && len(s.out.Returned) == 0
	if delaysOthers {
		searched = time.Since(began)
	}

	r.last = Outcome{Waiting: s.out.Waiting, Err: s.out.Err}
	r.restUntil = restUntil(r.restUntil, began, searched)
	if s.out.Err != nil && !delaysOthers && time.Until(r.restUntil) > restAfterFailure {
		r.restUntil = time.Now().Add(restAfterFailure)
	}

	r.isolate(s)

	return s.out
}

// restUntil returns when the next search may begin. A search costs ten times its duration, and the time since the last rest
// ended counts toward that. So one slow search, such as the first after a start, delays no return.
//
// A search of 2 seconds costs 20. If it began 5 seconds after the last rest, the next may begin 15 seconds after it.
func restUntil(last, began time.Time, searched time.Duration) time.Time {
	cost := min(10*searched, time.Minute)
	credit := min(began.Sub(last), time.Minute)

	return began.Add(cost - credit)
}

// restAfterFailure keeps a timeout from delaying returns long after the outage.
const restAfterFailure = 10 * time.Second

// Twice is the pass that an operator asks for. It reads every hash, waits for the grace and looks again.
func (r *Reseller) Twice(ctx context.Context) Outcome { return r.twice(ctx, nil) }

func (r *Reseller) twice(ctx context.Context, only map[reservation.Ref]bool) Outcome {
	for _, own := range r.isolated {
		r.rejoin(own)
	}

	r.settled = nil
	r.reviews = nil
	r.allLevelsReadAt = time.Time{}
	r.restUntil = time.Time{}

	var out Outcome
	sweepAgain := func() {
		out = r.sweep(ctx, &sweep{only: only, byHand: true}).out.addChanges(out)
	}

	sweepAgain()
	if out.Count(ReasonStatusLags) > 0 { // the first sweep has updated those statuses
		sweepAgain()
	}

	if out.Count(ReasonGrace) > 0 || len(r.gaps) > 0 {
		r.awaitGrace(ctx, r.settings().Returns.Grace)
		sweepAgain()
	}

	return out
}

// ReturnUnits is [Reseller.Twice] for the findings of a reconciliation. It is part of [reconcile.Returner].
// It returns the reservations that keep their units, each with the reason.
func (r *Reseller) ReturnUnits(ctx context.Context, refs []reservation.Ref) (kept map[reservation.Ref]string) {
	only := map[reservation.Ref]bool{}
	for _, ref := range refs {
		only[ref] = true
	}
	out := r.twice(ctx, only)

	otherwise := "its version is not on sale, or the order or the reservation has changed"
	if out.Err != nil {
		otherwise = out.Err.Error()
	}

	kept = map[reservation.Ref]string{}
	for _, ref := range refs {
		kept[ref] = otherwise
	}
	for _, w := range out.Waiting {
		for _, id := range w.IDs {
			kept[reservation.Ref{Scope: w.Scope, ID: id}] = w.Why().EN
		}
	}
	for _, ref := range out.Returned {
		delete(kept, ref)
	}

	return kept
}

// awaitGrace waits for the graces that end within limit.
func (r *Reseller) awaitGrace(ctx context.Context, limit time.Duration) {
	starts := slices.Collect(maps.Values(r.cancelledSince))
	for _, gaps := range r.gaps {
		for _, count := range gaps {
			starts = append(starts, count.At)
		}
	}

	grace := r.settings().Returns.Grace
	var wait time.Duration
	for _, since := range starts {
		if left := grace - time.Since(since); left <= limit {
			wait = max(wait, left)
		}
	}

	select {
	case <-time.After(wait):
	case <-ctx.Done():
	}
}

// sweep runs s, of which only the fields only and byHand are set.
func (r *Reseller) sweep(ctx context.Context, s *sweep) *sweep {
	s.Reseller = r
	s.policy = r.settings().Returns
	s.act = !r.observe.Now(ctx)
	s.whole = s.only == nil
	s.alloc = r.allocator.As(r.actor).Through(r.redis, r.effects)
	s.resells = s.policy.Enabled || s.only != nil // an operator can ask for returns while reselling is off
	s.run(ctx)

	// An order that this sweep did not see cancelled, for whatever reason, starts its grace again.
	r.cancelledSince = s.stillCancelled
	r.settled = s.stillSettled
	r.gaps = s.stillGaps
	r.suspectSince = s.stillSuspect

	if s.evaluation != nil {
		s.fail(s.updateTasks(ctx))
	}

	return s
}
