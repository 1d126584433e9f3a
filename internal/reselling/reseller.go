// Package reselling puts the units of cancelled orders on sale again (docs/operate/stock.md).
//
//	late payments → the shop's counters → what rolls have left
//	cancelled orders → their hashes → their orders → grace → a count → the gate → halts → max_return → audit entry → return.lua
//
// PostgreSQL says what should be, and the hash says what is. Nothing records that a unit was returned, because a
// failover of Redis would make that record wrong. Every pass compares the two again.
package reselling

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/allocator"
	"github.com/seckill/reconciler/internal/condition"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/pgauthority"
	"github.com/seckill/reconciler/internal/required"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/internal/taskkind"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// Reseller makes passes, one at a time. Its memory only delays returns, so a new one is always safe.
type Reseller struct {
	redis     *redisstore.Store
	postgres  *pgstore.Store
	authority *pgauthority.Verifier
	allocator *allocator.Keeper
	settings  func() config.Config

	// These are set by [Reseller.For].
	actor   string         // for the audit trail
	effects worker.Effects // runs the scripts
	observe worker.Observing

	cancelledSince map[hashVersion]time.Time
	mismatched     condition.Tracker[reservation.VersionID]
	caughtUpAt     map[reservation.VersionID]time.Time // see [sweep.mayCatchUp]
	settled        map[reservation.Scope]settledOrders
	cancelledLines map[reservation.VersionID]map[reservation.Ref]int
	agreed         map[reservation.VersionID]agreement
	standing       map[reservation.VersionID]standing // differences, and leftovers of rolled versions, that await the grace

	restUntil time.Time
	last      Outcome // repeated while resting
}

// Deps are what a [Reseller] needs. All are required.
type Deps struct {
	Redis     *redisstore.Store
	Postgres  *pgstore.Store
	Authority *pgauthority.Verifier
	Allocator *allocator.Keeper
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
		actor: actor, effects: effects, observe: observe,
	}
}

// hashVersion is a hash as it was written at one time. One that is written again gets a new grace.
type hashVersion struct {
	reservation.Ref
	updatedAtMS int64
}

// Look finds the cancelled orders that hold a unit, and what each waits for. It changes nothing and ignores the grace.
func (r *Reseller) Look(ctx context.Context, in reservation.Selection) Outcome {
	s := &sweep{Reseller: r.For("", nil, nil), policy: r.settings().Returns, in: in}
	s.policy.Grace = 0
	s.run(ctx)
	return s.out
}

// Pass is a scheduled pass. Searching should take a tenth of the time: after long searches, the next calls only
// repeat what waits.
func (r *Reseller) Pass(ctx context.Context) Outcome {
	if time.Now().Before(r.restUntil) {
		return r.last
	}
	// If the grace is a multiple of the interval, a pass starts just before it ends. A short wait saves a whole interval.
	r.awaitGrace(ctx, r.settings().Returns.Every/5)
	began := time.Now()
	s := r.sweep(ctx, nil)
	r.restUntil, r.last = restUntil(r.restUntil, began, time.Since(began)-s.writing), Outcome{Waiting: s.out.Waiting, Err: s.out.Err}
	if s.out.Err != nil && time.Until(r.restUntil) > restAfterFailure {
		r.restUntil = time.Now().Add(restAfterFailure)
	}
	return s.out
}

// restUntil adds ten times a search, but a minute at most, to the end of the last rest. As much time without searching is
// credited, so that one long search, such as the first after a start or one that a service has stalled, delays no return.
func restUntil(last, began time.Time, searched time.Duration) time.Time {
	return began.Add(min(10*searched, time.Minute) - min(began.Sub(last), time.Minute))
}

// restAfterFailure keeps a timeout from delaying returns long after the outage.
const restAfterFailure = 10 * time.Second

// Twice is the pass that an operator asks for. It reads every hash, waits for the grace and looks again.
func (r *Reseller) Twice(ctx context.Context) Outcome { return r.twice(ctx, nil) }

func (r *Reseller) twice(ctx context.Context, only map[reservation.Ref]bool) Outcome {
	r.settled, r.agreed, r.restUntil = nil, nil, time.Time{}
	r.caughtUpAt = nil
	out := r.sweep(ctx, only).out
	// These two waits end by themselves, in this order.
	for _, reason := range []Reason{ReasonStatusLags, ReasonGrace} {
		if out.Count(reason) == 0 && (reason != ReasonGrace || len(r.standing) == 0) {
			continue
		}
		if reason == ReasonGrace {
			r.awaitGrace(ctx, r.settings().Returns.Grace)
		}
		earlier := out.Returned
		out = r.sweep(ctx, only).out
		out.Returned = append(out.Returned, earlier...)
	}
	return out
}

// ReturnUnits is [Reseller.Twice] for the findings of a reconciliation. It is part of [reconcile.Returner].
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
	grace := r.settings().Returns.Grace
	var wait time.Duration
	starts := slices.Collect(maps.Values(r.cancelledSince))
	for _, st := range r.standing {
		starts = append(starts, st.since)
	}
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

func (r *Reseller) sweep(ctx context.Context, only map[reservation.Ref]bool) *sweep {
	s := &sweep{Reseller: r, policy: r.settings().Returns, act: !r.observe.Now(ctx), only: only, whole: only == nil}
	s.keeper = r.allocator.As(r.actor).Through(r.redis, r.effects).WithReselling() // an operator can ask for returns while the job is off
	s.run(ctx)
	// An order that this sweep did not see cancelled, for whatever reason, starts its grace again.
	r.cancelledSince, r.settled, r.standing = s.stillCancelled, s.stillSettled, s.stillStanding
	if s.evaluation != nil {
		s.fail(s.updateTasks(ctx))
	}
	return s
}

// sweep is one look at all versions that are on sale.
type sweep struct {
	*Reseller
	policy config.Returns
	act    bool
	in     reservation.Selection
	only   map[reservation.Ref]bool // nil: all reservations
	whole  bool                     // it also sees to late payments, counters and tasks
	keeper *allocator.Keeper        // nil in [Reseller.Look]

	began          time.Time           // by PostgreSQL's clock
	evaluation     *pgstore.Evaluation // nil unless the sweep is whole and has begun
	writing        time.Duration
	stillCancelled map[hashVersion]time.Time
	stillSettled   map[reservation.Scope]settledOrders
	stillStanding  map[reservation.VersionID]standing
	awaited        []reservation.VersionID // with orders that wait for a unit
	closed         map[reservation.Scope]bool
	unbooked       []unbooked
	out            Outcome
}

// begin reads the server's time. A whole sweep also starts the evaluation of its tasks.
func (s *sweep) begin(ctx context.Context) (err error) {
	if !s.whole {
		s.began, err = s.postgres.ServerTime(ctx)
		return err
	}
	if s.evaluation, err = s.postgres.Tasks.Evaluate(ctx, taskkind.Reselling); err == nil {
		s.began = s.evaluation.StartedAt
	}
	return err
}

func (s *sweep) run(ctx context.Context) {
	s.stillCancelled, s.stillSettled = map[hashVersion]time.Time{}, map[reservation.Scope]settledOrders{}
	s.stillStanding = map[reservation.VersionID]standing{}
	s.closed = map[reservation.Scope]bool{}
	versions, err := s.watchedVersions(ctx)
	if s.fail(err); err == nil && s.whole {
		s.fail(s.serveLatePayments(ctx, versions))
		s.repayDebts(ctx, versions)
		running := slices.DeleteFunc(slices.Clone(versions), func(v *version) bool { return v.ended })
		if s.policy.Enabled && len(running) > 0 {
			s.fail(s.reviewCounters(ctx, running))
			s.fail(s.carryLeftovers(ctx, running))
		}
	}
	versions = slices.DeleteFunc(versions, func(v *version) bool { return len(v.scopes) == 0 })
	for some := range slices.Chunk(versions, versionsAtOnce) {
		// The hashes come first. A hash read after the snapshot could hold a unit that the order has taken since.
		holders := s.readHolders(ctx, some)
		for _, v := range some {
			done := s.timeWriting() // a count that lets units go back is part of returning them
			due, err := s.decide(ctx, v, holders[v.VersionID])
			if s.fail(err); len(due) == 0 {
				continue
			}
			s.fail(s.dropUnneeded(ctx, v, due))
			for _, scope := range v.scopes {
				s.fail(s.returnUnits(ctx, v, scope, due[scope]))
			}
			done()
		}
		s.repayDebts(ctx, some) // a debt that a count has found blocks their returns
	}
}

// timeWriting keeps the time until done out of the search, for which a pass rests.
func (s *sweep) timeWriting() (done func()) {
	began := time.Now()
	return func() { s.writing += time.Since(began) }
}

// fail keeps the first error. The sweep goes on, so that one scope never holds up the others.
func (s *sweep) fail(err error) { s.out.Err = cmp.Or(s.out.Err, err) }

// Reason says why a cancelled order still holds its unit.
type Reason string

// The reasons. Those about the shop's counter are also the causes of the task returns_waiting.
const (
	ReasonDue           Reason = "due" // nothing forbids the return, but this pass only looks
	ReasonGrace         Reason = "grace"
	ReasonStatusLags    Reason = "status_lags"
	ReasonUnclear       Reason = "unclear_order"
	ReasonNoVersion     Reason = "no_version"
	ReasonSoldBelow     Reason = "sold_below_orders"
	ReasonSoldAbove     Reason = "sold_above_orders"
	ReasonNoStockRow    Reason = "no_stock_row"
	ReasonUnknownStatus Reason = reservation.CauseUnknownOrderStatus
	ReasonUnreadable    Reason = "bucket_unreadable"
	ReasonOffersTooMany Reason = "offers_too_many"
	ReasonShort         Reason = "bucket_short"
	ReasonWithdrawal    Reason = "withdrawal_waits"
	ReasonHeld          Reason = "scope_held"
	ReasonCounted       Reason = "being_counted"
	ReasonHalted        Reason = "halted"
	ReasonMaxReturn     Reason = "max_return"
	ReasonRefused       Reason = "redis_refused"
)

// Wait is the cancelled orders of one scope that wait for one reason.
type Wait struct {
	Scope  reservation.Scope
	Reason Reason
	Detail string
	IDs    []string
}

// Why puts the reason into words.
func (w Wait) Why() texts.Text {
	return texts.Clauses(texts.Named(texts.Cause(string(w.Reason)), string(w.Reason)), texts.Sample(w.Detail))
}

// Outcome is the result of a pass. After an error it covers only what could be read.
type Outcome struct {
	Returned []reservation.Ref
	Waiting  []Wait
	Err      error
}

// Count returns how many orders wait for one of the reasons, or for any if none is given.
func (o Outcome) Count(reasons ...Reason) (n int) {
	for _, w := range o.Waiting {
		if len(reasons) == 0 || slices.Contains(reasons, w.Reason) {
			n += len(w.IDs)
		}
	}
	return n
}

func (s *sweep) wait(reason Reason, detail string, members ...reservation.Member) {
	for _, m := range members {
		if s.closed[m.Scope] && reason != ReasonGrace && reason != ReasonStatusLags {
			continue // no buyer misses this unit, and an order that does is reported as a deficit
		}
		at := slices.IndexFunc(s.out.Waiting, func(w Wait) bool { return w.Scope == m.Scope && w.Reason == reason && w.Detail == detail })
		if at < 0 {
			at, s.out.Waiting = len(s.out.Waiting), append(s.out.Waiting, Wait{Scope: m.Scope, Reason: reason, Detail: detail})
		}
		s.out.Waiting[at].IDs = append(s.out.Waiting[at].IDs, m.ID)
	}
}

// carryLeftovers moves the units of orders that were cancelled after a roll to the version on sale. Only shop.stock
// can be changed from here. `status` names the other units.
func (s *sweep) carryLeftovers(ctx context.Context, versions []*version) error {
	if reference, err := s.postgres.HasReferenceStock(ctx); err != nil || !reference {
		return err
	}
	leftovers, err := s.postgres.Leftovers(ctx)
	for _, l := range leftovers {
		if l.Units = l.Automatic; l.Units == 0 {
			continue
		}
		if earlier, known := s.standing[l.From]; known { // later cancellations have a grace of their own
			l.Units = min(l.Units, earlier.units)
		}
		to := slices.IndexFunc(versions, func(v *version) bool { return v.VersionID == l.To })
		if !s.stood(l.From, l.Units) || to < 0 {
			continue
		}
		may, err := s.mayChangeStock(ctx, versions[to])
		if s.fail(err); may {
			done := s.timeWriting()
			s.fail(unlessRefused(s.keeper.Carry(ctx, l)))
			delete(s.stillStanding, l.From)
			done()
		}
	}
	return err
}

func idsOfVersions(versions []*version) []reservation.VersionID {
	ids := make([]reservation.VersionID, len(versions))
	for i, v := range versions {
		ids[i] = v.VersionID
	}
	return ids
}
