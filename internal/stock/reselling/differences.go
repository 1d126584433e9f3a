package reselling

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stock/allocator"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// agreement is a version's counter as it was last found to be as booked. It changes with nearly every order,
// cancellation and stock correction. While it stays, the orders are not counted again.
type agreement struct {
	pgstore.ShopCounter
	cancelledLines int
	since          time.Time
	unclear        bool // it could not be compared, which a reconciliation tells an operator
}

// agreementLasts bounds an agreement, because orders can come and go without moving the counter.
const agreementLasts = 30 * time.Second

// withoutExpired ends the agreements that are too old. Of versions without a stock correction it ends only the oldest in each
// pass, so that thousands of idle sales do not hold up the returns of one.
func withoutExpired(agreed map[reservation.VersionID]agreement) map[reservation.VersionID]agreement {
	oldestFirst := slices.SortedFunc(maps.Keys(agreed), func(a, b reservation.VersionID) int { return agreed[a].since.Compare(agreed[b].since) })
	for place, v := range oldestFirst {
		if a := agreed[v]; time.Since(a.since) >= agreementLasts && (a.Revision > 0 || place < versionsAtOnce) {
			delete(agreed, v)
		}
	}
	return agreed
}

// standing is a number that all counts since some time have confirmed.
type standing struct {
	units int64
	since time.Time
	due   int64 // of leftovers: the part of units whose grace is over
}

// stood remembers a version's number, and reports whether it has stood for the grace.
func (s *sweep) stood(v reservation.VersionID, units int64) bool {
	st, known := s.standing[v]
	if !known || st.units != units {
		st = standing{units: units, since: time.Now()}
	}
	s.stillStanding[v] = st
	return time.Since(st.since) >= s.policy.Grace
}

// unbooked is a version whose counter differs from its active orders by something else than is booked.
type unbooked struct {
	version reservation.VersionID
	obstacle
	large         bool // it is beyond the tolerance of [ledger.MayCorrectAutomatically]
	needsOperator bool
	waiting       int // cancelled orders

	// These describe a shortage, whose detail is left empty until a task needs it.
	free    int64
	selling []reservation.Scope
}

// reviewCounters books the differences that have stood for the grace, also where no order is cancelled: a unit that
// staff have sold must not stay on sale.
func (s *sweep) reviewCounters(ctx context.Context, versions []*version) error {
	counters, err := s.postgres.WatchedCounters(ctx, idsOfVersions(versions))
	if err != nil {
		return err
	}
	before := withoutExpired(s.agreed)
	s.agreed = map[reservation.VersionID]agreement{}
	var changed []*version
	for _, v := range versions {
		counter, visible := counters[v.VersionID]
		switch last, known := before[v.VersionID]; {
		case !visible:
		case known && last.ShopCounter == counter && last.cancelledLines == len(v.lines):
			s.agreed[v.VersionID] = last
		default:
			changed = append(changed, v)
		}
	}
	for some := range slices.Chunk(changed, versionsAtOnce) {
		differences, err := s.countDifferences(ctx, some)
		if err != nil {
			return err
		}
		for _, v := range slices.DeleteFunc(some, s.timedOut) {
			s.fail(unlessRefused(s.review(ctx, v, counters[v.VersionID], differences, before[v.VersionID])))
		}
	}

	s.watchTotals(versions, counters)

	return nil
}

func (s *sweep) countDifferences(ctx context.Context, versions []*version) (map[reservation.VersionID]pgstore.Difference, error) {
	all := map[reservation.VersionID]pgstore.Difference{}

	return all, s.readTogether(ctx, versions, func(some []*version) error {
		began := time.Now()
		counted, err := s.postgres.Differences(ctx, idsOfVersions(some))
		if err != nil {
			return err
		}

		s.divideDuration(some, counted, time.Since(began))
		maps.Copy(all, counted)

		return nil
	})
}

func (s *sweep) review(ctx context.Context, v *version, c pgstore.ShopCounter, differences map[reservation.VersionID]pgstore.Difference, last agreement) error {
	var err error
	now := agreement{ShopCounter: c, cancelledLines: len(v.lines), since: time.Now()}
	difference, counted := differences[v.VersionID]
	if !counted && !last.unclear {
		var plan allocator.Plan
		err = s.readAlone(ctx, v, func() (err error) {
			plan, err = s.keeper.Plan(ctx, v.VersionID, ledger.Permission{})
			return err
		})
		difference = pgstore.Difference{Units: plan.Seen.Difference(), Chain: plan.Seen.Chain}
		counted = err == nil
	}

	if counted && difference.Chain.LacksOwnCounter() {
		v.tally = readTally(difference.Chain)
	}

	sameTotal := c.Total == last.Total || (c.FreeOnly && last.FreeOnly)
	switch {
	case !counted:
		now.unclear, now.since = true, cmp.Or(last.since, now.since)
	case difference.Units != c.Difference:
		return s.reviewDifference(ctx, v, c, difference)
	case c.Revision == 0: // nothing was ever booked or taken out
	case c.Revision == last.Revision && sameTotal && !last.unclear:
		now.since = last.since // buyers change nothing about what is to be withheld or put back
	default:
		_, err = s.correct(ctx, v, difference.Units)
	}
	if unlessRefused(err) == nil {
		s.agreed[v.VersionID] = now
	}
	return err
}

// reviewDifference books a new difference once it has stood for the grace, or leaves it to an operator.
func (s *sweep) reviewDifference(ctx context.Context, v *version, c pgstore.ShopCounter, d pgstore.Difference) (err error) {
	if c.FreeOnly {
		return s.reviewShortage(ctx, v, c, d)
	}

	graceOver := s.stood(v.VersionID, d.Units)
	u := describeDifference(v, c, d)

	switch {
	case !graceOver:
	case u.large:
		u.needsOperator = true
	default:
		var booked bool
		booked, err = s.correct(ctx, v, d.Units)
		if booked {
			delete(s.stillStanding, v.VersionID)
			return err
		}
		u.needsOperator = errors.Is(err, allocator.ErrNeedsOperator)
	}

	if u.reason != ReasonGrace {
		s.unbooked = append(s.unbooked, u)
	}

	return err
}

func describeDifference(v *version, c pgstore.ShopCounter, d pgstore.Difference) unbooked {
	u := unbooked{version: v.VersionID, obstacle: obstacleOfCounter(c.Sold, d.Units, c.Difference)}
	if reason := reasonOfShortage(d.Chain, d.Units); reason != "" {
		u.obstacle = obstacle{reason: reason}
		u.free = d.Chain.WholeRow(v.Version).Free()
		u.selling = v.selling
	}

	total := c.Total
	if d.Chain.ShowsFree() {
		total = d.Chain.Quota()
	}
	u.large = !ledger.MayCorrectAutomatically(d.Units, c.Difference, total)

	return u
}

// correct books the difference, if a count still finds it, and withholds units or puts them back. Putting back takes a
// second count, which finds the difference booked.
func (s *sweep) correct(ctx context.Context, v *version, difference int64) (corrections bool, _ error) {
	if may, err := s.mayChangeStock(ctx, v); !may {
		return false, err
	}
	written := s.timeWriting()
	defer written()
	for again := true; again; corrections = true {
		plan, err := s.keeper.Plan(ctx, v.VersionID, ledger.Permission{Book: true})
		if err != nil || plan.Difference != difference {
			return corrections, err
		}
		if err := s.keeper.CorrectAutomatically(ctx, plan); err != nil {
			return corrections, err
		}
		again = !corrections && plan.Seen.Corrections.Difference != difference && plan.Seen.Corrections.Withheld > 0 && plan.Units() == 0
	}
	return true, nil
}

// mayChangeStock obeys the mode and the halts of returns. A held bucket does not stop the others.
func (s *sweep) mayChangeStock(ctx context.Context, v *version) (bool, error) {
	for _, scope := range v.selling {
		if !s.act {
			break
		}
		if reason, _, err := s.halt(ctx, scope); reason != ReasonHeld {
			return reason == "" && err == nil, err
		}
	}
	return false, nil
}

func unlessRefused(err error) error {
	if allocator.Refused(err) {
		return nil
	}
	return err
}
