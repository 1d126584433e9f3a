package reconcile

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/schedule"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// run compares the numbers of the scopes, round by round.
type run struct {
	source  *Reconciler
	reader  *reader
	checks  []Check
	skus    []stockcount.SKU // as the last round read them
	options Options
	report  *Report
	round   int

	latest      map[reservation.Scope]*scopeReading // the newest reading of each scope
	moved       map[reservation.Scope]bool          // numbers that changed between rounds
	open        map[checkIn]*streak
	summed      map[reservation.Scope]bool // versions (as their bucket 0) whose buckets were all read
	retry       map[reservation.Scope]bool // scopes that the next round reads again
	retrySKU    map[skuName]bool           // SKUs whose unregistered versions it looks for again
	unread      map[skuName]Incomplete     // SKUs whose unregistered versions no round could look for, and why
	stockUnread *Incomplete                // why the stock view was not compared; nil if it was
	noRegistry  bool                       // the registry could not be read: there is no next round
	lost        time.Duration              // to reads of this round that failed as a whole

	began   time.Time
	turns   map[skuName]turn // of the SKUs that a run with a deadline has read
	hadTurn map[int]bool     // by rank
	putOff  map[skuName]bool // SKUs for which it had no time

	imported map[reservation.VersionID]bool
	accepted acceptances

	over      map[reservation.Scope]bool // past their retention by the clocks of both sides
	expiryErr error                      // why Redis could not confirm that
}

func newRun(r *Reconciler, checks []Check, o Options) *run {
	started := &run{
		source: r, reader: r.reader(union(checks), o),
		imported: map[reservation.VersionID]bool{}, accepted: acceptances{},
		checks: checks, options: o, report: newReport(checks, time.Now()),
		latest: map[reservation.Scope]*scopeReading{}, moved: map[reservation.Scope]bool{},
		summed: map[reservation.Scope]bool{}, over: map[reservation.Scope]bool{}, open: map[checkIn]*streak{}, retry: map[reservation.Scope]bool{}, retrySKU: map[skuName]bool{}, unread: map[skuName]Incomplete{},
		began: r.now(), turns: map[skuName]turn{}, hadTurn: map[int]bool{}, putOff: map[skuName]bool{},
	}
	started.report.RunID = cmp.Or(o.RunID, started.report.RunID)
	if o.Deep {
		started.report.Mode = ModeDeep
	}
	started.report.unfiltered = o.selectsAll()
	if o.Resume != nil {
		started.report.resumed = true
		started.report.RunID, started.report.StartedAt = o.Resume.RunID, o.Resume.StartedAt.UTC()
	}
	return started
}

// rounds reads until nothing more can be settled.
func (r *run) rounds(ctx context.Context) error {
	for r.round = 1; ; r.round++ {
		if err := r.oneRound(ctx); err != nil {
			return err
		}
		if !r.planNextRound() {
			return nil
		}
		// After the deadline a round could only fail, and so take the verdict from what was read.
		if err := pause(ctx, r.options.Settle); err != nil || ctx.Err() != nil {
			return err
		}
	}
}

// oneRound reads the registry and the scopes that are due, and updates the streaks.
func (r *run) oneRound(ctx context.Context) error {
	skus, err := r.reader.Registry.SKUs(ctx, r.options.Filter.ActivityID, r.options.Filter.SKUID)
	if cancelled(ctx) {
		return context.Cause(ctx)
	}
	if err != nil && r.round > 1 && ctx.Err() != nil {
		return nil //nolint:nilerr // the deadline: what earlier rounds have read stands
	}
	if err != nil {
		r.noRegistry = true
		r.report.Incomplete = append(r.report.Incomplete, Incomplete{Source: SourcePostgres, Reason: oneLine(err.Error())})
		return nil
	}
	r.skus = skus
	r.accepted.add(skus)
	r.confirmExpired(ctx)
	r.readTransfers(ctx)
	readings, asked := r.prepare(skus)
	if r.round == 1 && asked == 0 && r.expiryErr == nil && !r.options.selectsAll() {
		return ErrNoScope
	}
	r.readOwners(ctx, readings)
	if r.round == 1 && r.options.limited(ctx) {
		readings = r.withoutResting(ctx, readings)
		r.inTurn(readings)
	}
	return r.readAll(ctx, readings)
}

func (r *run) readAll(ctx context.Context, readings []*skuReading) error {
	r.lost = 0
	for g := range inGroups(readings) {
		if r.takeTurn(ctx, g) {
			r.readGroup(ctx, g)
		} else {
			g.giveUp(errPutOff)
		}
		if cancelled(ctx) {
			return context.Cause(ctx)
		}

		for _, k := range g {
			noteAbandoned(k)
		}
		r.reader.countDrained(ctx, g)

		for _, k := range g {
			if !r.walksAll() {
				presumeArchived(k)
			}
			r.keep(k)
			r.stockUnread = cmp.Or(r.stockUnread, k.stockIncomplete())
			if k.wantsUnregistered {
				r.keepUnregistered(k)
			}
			r.updateStreaks(k)
		}
	}
	return nil
}

// wantsUnregistered reports whether this round searches the SKU for unregistered versions. It does until a search succeeds, and
// while a contradiction is unsettled.
func (r *run) wantsUnregistered(sku stockcount.SKU) bool {
	_, searched := r.report.unregistered[nameOf(sku)]
	return r.reader.needs.allOrders && (r.round == 1 || r.retrySKU[nameOf(sku)] || !searched)
}

// prepare makes the readings of a round: in the first all scopes, later those
// that are to be read again.
func (r *run) prepare(skus []stockcount.SKU) (readings []*skuReading, asked int) {
	live := map[reservation.Scope]bool{}
	for _, sku := range skus {
		k := &skuReading{SKUReading: stockcount.NewReading(sku), wantsUnregistered: r.wantsUnregistered(sku), selects: r.options.selects}
		k.followsDown = r.options.FollowsDown
		k.withholds = r.options.Repair != nil && r.options.Repair.Follower != nil
		if r.round == 1 && !r.walksAll() { // a finding takes a second round, and so rests on all orders
			k.SkipPastOrders()
		}
		work := r.retrySKU[nameOf(sku)]
		for _, v := range sku.Versions {
			for _, s := range r.prepareVersion(sku, v) {
				live[s.Scope] = true
				if s.Asked {
					asked++
				}
				if s.Full || s.Sibling {
					work = true
					k.Add(s)
				}
			}
		}
		if work {
			readings = append(readings, k)
		}
	}
	for s := range r.latest { // its retention ended between the rounds
		if !live[s] {
			delete(r.latest, s)
		}
	}
	return readings, asked
}

// prepareVersion makes readings for a version's live buckets, and marks those that this round reads.
func (r *run) prepareVersion(sku stockcount.SKU, v stockcount.Version) []*scopeReading {
	var all []*scopeReading
	work := false
	for _, b := range v.Buckets {
		if b.Expired { // by both sides' clocks: see confirmExpired
			continue
		}
		s := &scopeReading{Scope: sku.Scope(v, b), Version: v, Bucket: b}
		s.Asked = r.options.selects(s.Scope)
		s.Full = s.Asked && (r.round == 1 || r.retry[s.Scope])
		work = work || s.Full
		all = append(all, s)
	}
	if !work || !r.needsAllBuckets(sku, v) {
		return all
	}
	for _, s := range all {
		s.Sibling = !s.Full
		if s.Full && int64(len(all)) != v.Count {
			s.Fail(SourcePostgres, fmt.Sprintf("%d of the version's %d buckets are registered: its allocation cannot be compared", len(all), v.Count))
		}
	}
	return all
}

// needsAllBuckets reports whether the version's allocation is still unchecked or in doubt.
func (r *run) needsAllBuckets(sku stockcount.SKU, v stockcount.Version) bool {
	if !r.reader.needs.siblings {
		return false
	}
	return !r.summed[sku.Scope(v, reservation.Bucket{})] || slices.ContainsFunc(v.Buckets, func(b reservation.Bucket) bool {
		return r.open[checkIn{CheckAllocationMismatch, sku.Scope(v, b)}] != nil
	})
}

// keep stores the newest reading of each scope. Of a sibling it keeps only the failures, which prevent the
// check of the sum.
func (r *run) keep(k *skuReading) {
	if k.Versionless {
		r.report.versionless[nameOf(k.SKU)] = true
	}
	for _, s := range k.Scopes {
		before := r.latest[s.Scope]
		switch {
		case s.Full:
			if before != nil && before.Differs(s) {
				r.moved[s.Scope] = true
			}
			r.latest[s.Scope] = s
		case !s.Failed():
		case before == nil:
			r.latest[s.Scope] = s
		default:
			for _, f := range s.Failures {
				before.Fail(f.Source, f.Reason)
			}
		}
	}
	for _, v := range k.SKU.Versions {
		if _, err := k.initialOfAll(v); err == nil {
			r.summed[k.SKU.Scope(v, reservation.Bucket{})] = true
		}
	}
}

// keepUnregistered records whether any round so far has searched the SKU for unregistered versions.
func (r *run) keepUnregistered(k *skuReading) {
	name := nameOf(k.SKU)
	switch _, searched := r.report.unregistered[name]; {
	case k.unregisteredRead():
		r.report.unregistered[name] = k.SKU.Since
		delete(r.unread, name)
	case !searched:
		r.unread[name] = k.unregisteredIncomplete()
	}
}

// planNextRound picks the scopes to read again, and reports whether there are any. An unreadable scope gets
// one more try.
func (r *run) planNextRound() bool {
	clear(r.retry)
	clear(r.retrySKU)
	if r.noRegistry || r.round >= r.options.Rounds {
		return false
	}
	for key, st := range r.open {
		if st.same {
			continue
		}
		r.retryOthers(key)
		if key.check == CheckUnregisteredScope {
			r.retrySKU[skuName{key.scope.ActivityID, key.scope.SKUID}] = true
		} else {
			r.retry[key.scope] = true
		}
	}
	if r.round == 1 {
		r.retryUnread()
	}
	return len(r.retry)+len(r.retrySKU) > 0
}

// retryOthers picks the other scopes that a check adds up: the buckets of the version.
func (r *run) retryOthers(key checkIn) {
	if key.check != CheckOversold && key.check != CheckOffersTooMany {
		return
	}
	for s := range r.latest {
		if s.VersionID() == key.scope.VersionID() {
			r.retry[s] = true
		}
	}
}

func (r *run) retryUnread() {
	for s, reading := range r.latest {
		if reading.Asked && (reading.Failed() || reading.Unplaced.Orders > 0) && !r.putOff[skuName{s.ActivityID, s.SKUID}] {
			r.retry[s] = true
		}
	}
	for name := range r.unread {
		if !r.putOff[name] {
			r.retrySKU[name] = true
		}
	}
}

// pause waits between two rounds. A deadline ends the wait without an error: the next read reports it.
func pause(ctx context.Context, d time.Duration) error {
	schedule.Sleep(ctx, d)
	return stopCause(ctx)
}

// scopesToWalk returns copies of the readings whose members are to be compared: those with drift, or all of them
// in a deep run and when checks were named.
func (r *run) scopesToWalk(ctx context.Context) []scopeReading {
	if r.noRegistry {
		return nil
	}
	drift := r.suspected(ctx)
	o := r.options
	all := o.Deep || len(o.Checks) > 0
	var scopes []scopeReading
	for s, reading := range r.latest {
		hidden := reading.Unplaced.Orders > 0 && reading.Lo > 0 // orders without a version can hide a drift
		if reading.Asked && !reading.Failed() && !reading.Abandoned && (all || drift[s] || hidden || o.also[s] != nil) {
			scopes = append(scopes, *reading)
		}
	}
	return scopes
}

// mostRechecked is the size of a scope, in reservations, that a quick run can be expected to walk to its end.
const mostRechecked = 20_000

// suspected are the scopes in which something is, or was, known to be wrong.
func (r *run) suspected(ctx context.Context) map[reservation.Scope]bool {
	drift := r.rereadAccepted(ctx)
	for key, st := range r.open {
		aboutShop := key.check == CheckOffersTooMany // no member explains it
		drift[key.scope] = drift[key.scope] || st.settled() && !aboutShop
	}
	for s, reading := range r.latest {
		open := !reading.Closed() && time.Now().Before(reading.Version.EndsAt)
		drift[s] = drift[s] || (open && r.suspectedWhileOpen(s, reading.Unknown > 0))
	}
	for _, s := range r.options.Recheck {
		if reading := r.latest[s]; reading != nil && reading.Stock != nil && reading.Stock.Reserved+reading.Stock.ReleasedTotal <= mostRechecked {
			drift[s] = true
		}
	}
	return drift
}

// suspectedWhileOpen is true after a failover, whose errors can cancel out in a count. An order of unknown status stops
// the returns, so an operator must hear of that too.
func (r *run) suspectedWhileOpen(s reservation.Scope, unknownStatus bool) bool {
	return (r.options.Returns && unknownStatus) || (r.options.FailedOver != nil && r.options.FailedOver(s))
}

// contradiction is a possible finding, as one round saw it.
type contradiction struct {
	check   string
	scope   reservation.Scope
	subject string // the reservation or request; empty: the scope
	cause   string // tells contradictions of one check apart
	lo, hi  int64  // by how much the sides differ, where that is a number; both bounds included
	message string
	manual  bool // this one is not repaired automatically, whatever its check
	redis   map[string]any
	pg      map[string]any

	// Of the reservation's record and hash, if the contradiction lies between them.
	digest string
	status reservation.Status

	severity Severity // empty: that of its check
	noTask   bool     // the daemon mends it
	unasked  bool     // a repair withholds its units without anybody's approval
}

func (c contradiction) same(other contradiction) bool {
	return c.cause == other.cause && max(c.lo, other.lo) <= min(c.hi, other.hi)
}

// alike reports whether both have the same cause and direction.
func (c contradiction) alike(other contradiction) bool {
	return c.cause == other.cause && (c.lo > 0) == (other.lo > 0) && (c.hi < 0) == (other.hi < 0)
}
