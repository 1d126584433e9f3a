package reselling

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/internal/stock/allocator"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// sweep goes once through all versions that are on sale. A pass consists of one to three sweeps.
type sweep struct {
	*Reseller
	policy  config.Returns
	byHand  bool                     // no later sweep follows, so nothing waits for longer than the grace
	resells bool                     // false: cancelled orders give their units only to waiting orders
	act     bool                     // false: it only reports what it would do
	only    map[reservation.Ref]bool // nil: all reservations
	whole   bool                     // it also handles late payments, withheld units and tasks
	alloc   *allocator.Allocator     // nil in [Reseller.Look]

	began      time.Time           // by PostgreSQL's clock
	evaluation *pgstore.Evaluation // nil unless the sweep is whole and has begun
	writing    time.Duration       // see [sweep.timeWriting]

	// These replace the reseller's memory afterwards, so it forgets whatever this sweep did not see again.
	stillCancelled map[hashVersion]time.Time
	stillSettled   map[reservation.Scope]settledOrders
	stillGaps      map[reservation.VersionID]ledger.Gaps
	stillSuspect   map[reservation.VersionID]time.Time

	shared         bool                           // it watches several SKUs
	slow, timeouts map[reservation.Selection]bool // by SKU

	awaited     []reservation.VersionID // with orders that wait for a unit
	closed      map[reservation.Scope]bool
	needsNoKeys map[reservation.Scope]bool // closed, or drained
	out         Outcome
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
	s.stillGaps = map[reservation.VersionID]ledger.Gaps{}
	s.stillSuspect = map[reservation.VersionID]time.Time{}
	s.closed = map[reservation.Scope]bool{}
	s.needsNoKeys = map[reservation.Scope]bool{}
	s.slow = map[reservation.Selection]bool{}
	s.timeouts = map[reservation.Selection]bool{}

	versions, err := s.watchedVersions(ctx)
	if err != nil {
		s.fail(err)
		return
	}

	switch {
	case s.whole && s.resells:
		s.fail(s.serveLatePayments(ctx, versions))
	case s.whole && len(s.awaited) > 0:
		s.fail(s.serveWaitingOrders(ctx, versions))
	}
	if s.whole {
		s.fail(s.reviewStocks(ctx, slices.DeleteFunc(slices.Clone(versions), func(v *version) bool { return !v.sells() })))
	}

	unsettled := slices.DeleteFunc(slices.Clone(versions), func(v *version) bool {
		return (len(v.scopes) == 0 && !v.mayHaveGap) || s.timedOut(v) || s.repeatWaits(v)
	})
	for some := range slices.Chunk(unsettled, versionsAtOnce) {
		// The hashes come first. A hash read after the snapshot could hold a unit that the order has taken since.
		holders := s.readHolders(ctx, some)
		for _, v := range some {
			v.holds = len(holders[v.VersionID]) > 0
			s.fail(s.settle(ctx, v, holders[v.VersionID]))
		}
	}

	if s.whole && s.act {
		s.record(ctx, versions)
	}
}

// record stores the tallies, and the audit entries that are due for withheld units.
func (s *sweep) record(ctx context.Context, versions []*version) {
	if s.resells {
		s.fail(s.noteTallies(ctx, versions))
	}
	s.fail(s.postgres.AuditLevels(ctx, s.actor))
}

// settle moves a version toward its target. holders are the reservations of its cancelled orders that still have a unit.
func (s *sweep) settle(ctx context.Context, v *version, holders []reservation.Member) error {
	done := s.timeWriting()
	waitingBefore := len(s.out.Waiting)

	cancelled, reading, err := s.decide(ctx, v, holders)
	if err != nil {
		return err
	}

	s.countAsHolding(v, cancelled, reading)
	move := s.lastingMove(v, reading)
	due, spare := s.passGate(v, cancelled, reading, move.Return)

	returnedBefore := len(s.out.Returned)
	s.returnAll(ctx, v, reading, due, s.alloc.Apply)
	if len(spare) > 0 {
		s.fail(s.handOver(ctx, v, reading, spare))
	}
	s.noteMove(v, int64(len(s.out.Returned)-returnedBefore))

	moved, err := s.follow(ctx, v, reading, move)
	if moved || len(due) > 0 { // otherwise the count has only served the search
		done()
	}

	s.noteReview(v, reading, s.out.Waiting[waitingBefore:])
	return err
}

// handOver returns the spare units that waiting orders need. Those need no room, because no buyer gets them.
func (s *sweep) handOver(ctx context.Context, v *version, r *allocator.Reading, spare []reservation.Member) error {
	needed, others, err := s.neededByOrders(ctx, v, r, spare)
	s.returnAll(ctx, v, r, needed, s.alloc.ApplyForOrders)

	others = slices.DeleteFunc(others, func(m reservation.Member) bool { return s.onlyForOrders(v, m.Scope) })
	if len(others) > 0 {
		s.wait(ReasonShopHasFewer, texts.FreeStock(r.Target(), max(r.Offered(), 0)), others...)
	}
	return err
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
		if (s.closed[m.Scope] || !s.resells) && reason != ReasonGrace && reason != ReasonStatusLags {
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
