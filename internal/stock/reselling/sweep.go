package reselling

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/internal/stock/allocator"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// sweep goes once through all versions that are on sale. A pass consists of one to three sweeps.
type sweep struct {
	*Reseller
	policy config.Returns
	act    bool                     // false: it only reports what it would do
	only   map[reservation.Ref]bool // nil: all reservations
	whole  bool                     // it also handles late payments, counters and tasks
	keeper *allocator.Keeper        // nil in [Reseller.Look]

	began      time.Time           // by PostgreSQL's clock
	evaluation *pgstore.Evaluation // nil unless the sweep is whole and has begun
	writing    time.Duration       // see [sweep.timeWriting]

	// These replace the reseller's memory afterwards, so it forgets whatever this sweep did not see again.
	stillCancelled map[hashVersion]time.Time
	stillSettled   map[reservation.Scope]settledOrders
	stillStanding  map[reservation.VersionID]standing

	shared         bool                           // it watches several SKUs
	slow, timeouts map[reservation.Selection]bool // by SKU

	awaited  []reservation.VersionID // with orders that wait for a unit
	closed   map[reservation.Scope]bool
	followed map[reservation.VersionID]bool // it has booked the lasting part of their shortage
	unbooked []unbooked
	out      Outcome

	writeOffNeedsOperator map[reservation.VersionID]bool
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
	s.stillCancelled = map[hashVersion]time.Time{}
	s.stillSettled = map[reservation.Scope]settledOrders{}
	s.stillStanding = map[reservation.VersionID]standing{}
	s.closed = map[reservation.Scope]bool{}
	s.followed = map[reservation.VersionID]bool{}
	s.writeOffNeedsOperator = map[reservation.VersionID]bool{}
	s.slow = map[reservation.Selection]bool{}
	s.timeouts = map[reservation.Selection]bool{}

	versions, err := s.watchedVersions(ctx)
	if err != nil {
		s.fail(err)
		return
	}

	if s.whole {
		s.correctStock(ctx, versions)
	}

	withCancellations := slices.DeleteFunc(slices.Clone(versions), func(v *version) bool { return len(v.scopes) == 0 || s.timedOut(v) })
	for some := range slices.Chunk(withCancellations, versionsAtOnce) {
		// The hashes come first. A hash read after the snapshot could hold a unit that the order has taken since.
		holders := s.readHolders(ctx, some)
		for _, v := range some {
			v.holds = len(holders[v.VersionID]) > 0
			s.resell(ctx, v, holders[v.VersionID])
		}

		s.repayDebts(ctx, some) // a debt that a count has found blocks their returns
	}

	if s.whole && s.act {
		s.fail(s.noteTallies(ctx, versions))
	}
}

// correctStock brings Redis into line with the shop before any unit is returned.
func (s *sweep) correctStock(ctx context.Context, versions []*version) {
	s.fail(s.serveLatePayments(ctx, versions))
	s.repayDebts(ctx, versions)

	running := slices.DeleteFunc(slices.Clone(versions), func(v *version) bool { return v.ended })
	if s.policy.Enabled && len(running) > 0 {
		s.fail(s.reviewCounters(ctx, running))
		s.fail(s.carryLeftovers(ctx, slices.DeleteFunc(running, s.timedOut)))
	}
}

// resell returns the due units of a version. holders are the reservations of its cancelled orders that still have one.
func (s *sweep) resell(ctx context.Context, v *version, holders []reservation.Member) {
	done := s.timeWriting()
	due, err := s.decide(ctx, v, holders)
	s.fail(err)
	if len(due) == 0 {
		return // without done: a decision that returns nothing counts as searching
	}

	s.fail(s.dropUnneeded(ctx, v, due))
	for _, scope := range v.scopes {
		s.fail(s.returnUnits(ctx, v, scope, due[scope]))
	}
	done()
}

// timeWriting keeps the time until done out of the search, for which a pass rests.
func (s *sweep) timeWriting() (done func()) {
	began := time.Now()
	return func() { s.writing += time.Since(began) }
}

// fail keeps the first error. The sweep goes on, so that one scope never holds up the others.
func (s *sweep) fail(err error) { s.out.Err = cmp.Or(s.out.Err, err) }

// wait reports cancelled orders that keep their units for now.
func (s *sweep) wait(reason Reason, detail string, members ...reservation.Member) {
	for _, m := range members {
		if s.closed[m.Scope] && reason != ReasonGrace && reason != ReasonStatusLags {
			continue // no buyer misses this unit, and an order that does is reported as a deficit
		}
		s.out.Waiting = appendWait(s.out.Waiting, m, reason, detail)
	}
}

func idsOfVersions(versions []*version) []reservation.VersionID {
	ids := make([]reservation.VersionID, len(versions))
	for i, v := range versions {
		ids[i] = v.VersionID
	}
	return ids
}
