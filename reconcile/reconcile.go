package reconcile

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// Reconciler compares the scopes of a registry. It is safe for concurrent use.
type Reconciler struct {
	Registry stockcount.Registry
	Stocks   stockcount.Stocks
	Orders   stockcount.Orders
	// Authority checks that Orders come from the PostgreSQL that decides. It is optional.
	Authority stockcount.Authority
	// Members and Claims are for the set checks; without them none is made.
	Members Members
	Claims  Claims
	// Mender, Guard and Trail are for repairs; without them none is made.
	Mender Mender
	Guard  Guard
	Trail  Trail
	// Reapplier is for repairs too; without it a lost change is only reported.
	Reapplier Reapplier
	// Nodes and Server are for the check environment; without them it is not made.
	Nodes  Nodes
	Server Server
	// Transfers is for the checks of cross-bucket transfers; without it no version
	// is taken to have any. Mover finishes and plans them in repairs.
	Transfers *transfer.Reader
	Mover     Mover

	left  positions        // where the last run with a deadline ended
	clock func() time.Time // for sharing out the time; nil: [time.Now]
}

func (r *Reconciler) now() time.Time {
	if r.clock == nil {
		return time.Now()
	}
	return r.clock()
}

// Options say what a run compares and how. The zero value compares everything.
type Options struct {
	RunID  string // names the report; empty: a new one
	Filter reservation.Selection
	Checks []string      // ids; empty: all
	Settle time.Duration // between two rounds; reconcile.settle
	Batch  int           // members or orders in one page; 0 means 1000
	Rounds int           // at most; 0 means 4. A finding takes two
	Tries  int           // readings of a scope in motion in one round; 0 means 4
	// Patience is how much time one round may lose to failed reads before it gives up; 0 means 30 s.
	Patience time.Duration
	// StuckAfter is how long the two legs of a transfer may be unequal; 0 means a
	// minute.
	StuckAfter time.Duration
	// Returns says that the units of cancelled orders are sold again. Otherwise such an order has no repair.
	Returns bool
	// FollowsDown says that the daemon withholds a shortage of any size without an operator.
	FollowsDown bool
	// RestEnded lets runs with a deadline compare a sale only once an hour if it ended over an hour ago, was
	// consistent, and shows the same numbers in Redis since. The report counts its scopes as resting.
	RestEnded bool
	// NewVersions lists a version that succeeds an imported one in [Report.Unregistered], instead of reporting it
	// as a finding. Set it if somebody will register it.
	NewVersions bool

	// InProgress, if set, says of an undecided reservation that the daemon is not overdue with it yet. That its status lags
	// behind PostgreSQL is then no finding.
	InProgress func(reservation.Reservation) bool

	// Only, if set, narrows Filter, so that any set of sales can share one run and its waits between rounds.
	// Checkpoints do not record it.
	Only func(reservation.Scope) bool

	// AwaitLatePayments reports a late payment, or an order in a cancelled one's place, with severity info while it has
	// just begun to wait for a unit. It needs a Guard.
	AwaitLatePayments bool

	// Recheck are scopes whose members a quick run compares even without drift, unless they are large.
	Recheck []reservation.Scope
	// FailedOver, if set, says that a scope's node may have lost writes. Losses can cancel out in a count, so a quick run
	// compares the members of such a scope if its sale is open, whatever their number.
	FailedOver func(reservation.Scope) bool

	Deep bool // all members of all scopes, instead of those with drift alone
	Rate int  // members a second that a set pass reads at most; 0: no limit
	// Progress is told how many members a set pass has looked at, and of about
	// how many.
	Progress func(done, expected int64)
	Repair   *RepairOptions // nil: nothing is planned and nothing changed

	// Checkpoint receives the progress of a deep pass. Resume is the last one of an interrupted run.
	// Calls of Progress and Checkpoint never overlap, and the pass waits for them.
	Checkpoint      func(context.Context, Progress)
	CheckpointEvery time.Duration // 0 means 5 s
	Resume          *Resume

	also  map[reservation.Scope]*scopeReading // scopes that a run after repairs looks at again
	from  map[skuName]position                // where the walks over SKUs go on
	turns map[skuName]turn                    // when each SKU was last read
}

// Validate rejects unknown checks. It needs no connection.
func (o Options) Validate() error {
	_, err := selectChecks(o.Checks)
	return err
}

// limited reports whether the run shares its time among SKUs and leaves the rest to the next run. Deep runs
// use checkpoints instead.
func (o Options) limited(ctx context.Context) bool {
	_, limited := ctx.Deadline()
	return limited && !o.Deep
}

func (o Options) selects(s reservation.Scope) bool {
	return o.Filter.Matches(s) && (o.Only == nil || o.Only(s))
}

func (o Options) selectsAll() bool { return o.Filter.All() && o.Only == nil }

// ErrNoScope means that the filter selects nothing. That is a mistake, and never "consistent".
var ErrNoScope = errors.New("no registered scope within its retention matches the filter")

const (
	defaultRounds   = 4
	defaultPatience = 30 * time.Second
)

// Run compares the selected scopes, in as many rounds as it takes. After repairs it compares again and reports
// that state.
//
// An unreadable source or a cancelled context gives an incomplete report, not an error. The errors are
// [errUnknownCheck], [ErrNoScope] and [ErrOtherSelection].
//
// If ctx has a deadline, a quick run reads running sales first and the others in turn, and gives each SKU a share of
// the time for its members. The next run of the same Reconciler continues from there.
func (r *Reconciler) Run(ctx context.Context, o Options) (*Report, error) {
	checks, err := selectChecks(o.Checks)
	if err != nil {
		return nil, err
	}
	checks = r.possible(checks)
	if o.Resume != nil {
		if err := o.Resume.Progress.Selection.check(o.selection(checks)); err != nil {
			return nil, err
		}
	}
	o.Batch, o.Rounds, o.Patience = orDefault(o.Batch, stockcount.DefaultBatch), orDefault(o.Rounds, defaultRounds), orDefault(o.Patience, defaultPatience)
	o.from, o.turns = r.left.get(ctx, o)
	found, err := r.compare(ctx, checks, o)
	if err != nil {
		return nil, err
	}
	r.left.keep(ctx, o, found.positions, found.turns)
	if o.Repair == nil || !r.repairs() || cancelled(ctx) || !found.mayNeedRepair() {
		return r.recheck(ctx, o, found, found.queries), nil
	}
	p := &repairer{
		members: found.members, queries: found.queries, report: found.report, options: *o.Repair, batch: o.Batch,
		mender: r.Mender, reapplier: r.Reapplier, mover: r.Mover, books: r.Transfers, guard: r.Guard, trail: r.Trail, deficit: map[reservation.Ref]bool{},
		counter: r.counter(), stillCounted: map[reservation.Ref]bool{}, recreated: map[reservation.VersionID]map[string]bool{},
		keptNumbers: map[reservation.VersionID]bool{}, renumberAll: slices.Contains(o.Checks, CheckOrderRenumbered),
	}
	if o.AwaitLatePayments {
		p.mayWait = found.mayWait
	}
	if p.repair(ctx); !p.tried {
		return r.recheck(ctx, o, found, found.queries), nil
	}
	return r.verifyRepairs(ctx, checks, o, p)
}

// verifyRepairs compares again, and reports that state. After a Redis failover, the messages of lost reservations go on
// becoming orders during a run. It restores those too, or its report would notify an operator of work that nobody has tried.
func (r *Reconciler) verifyRepairs(ctx context.Context, checks []Check, o Options, p *repairer) (*Report, error) {
	o.Checkpoint = nil
	o.Resume = nil

	for !cancelled(ctx) {
		o.also = p.members.scopes
		began := time.Now()

		after, err := r.compare(ctx, checks, o)
		if err != nil {
			return nil, err
		}

		deadline, _ := ctx.Deadline()
		hasTime := o.limited(ctx) && time.Until(deadline) > 2*time.Since(began) // for the restores and another comparison

		if !hasTime || !p.restoreNew(ctx, after) {
			after.report = p.merge(after.report)

			return r.recheck(ctx, o, after, p.queries), nil
		}
	}

	return p.cutOff(), nil
}

// possible drops the checks whose sources are not set.
func (r *Reconciler) possible(checks []Check) []Check {
	return slices.DeleteFunc(checks, func(c Check) bool {
		switch {
		case c.Level == LevelSet:
			return r.Members == nil || r.Claims == nil
		case c.ID == CheckEnvironment:
			return r.Nodes == nil && r.Server == nil
		case c.ID == CheckStuckTransfer, c.ID == CheckTransferConflict:
			return r.Transfers == nil
		default:
			return false
		}
	})
}

func (r *Reconciler) repairs() bool { return r.Mender != nil && r.Guard != nil && r.Trail != nil }

// reconciliation is the result of reading both sides once.
type reconciliation struct {
	report    *Report
	members   memberReader
	queries   map[findingKey]stockcount.MemberQuery // how to read the member of each finding again
	positions map[skuName]position                  // where walks ran out of time; nil if no set pass began
	turns     map[skuName]turn                      // nil if the run was stopped
	paidLate  map[reservation.Ref]bool              // see [setPass]
}

func (c reconciliation) mayNeedRepair() bool {
	summary := c.report.Summary
	return len(c.queries)+summary[CheckStuckTransfer]+summary[CheckOffersTooMany] > 0 || slices.ContainsFunc(c.report.Findings, lostChange)
}

// compare compares first the numbers and then the members. A run that is stopped reports what it has found so far.
func (r *Reconciler) compare(ctx context.Context, checks []Check, o Options) (reconciliation, error) {
	run := newRun(r, checks, o)
	if err := run.rounds(ctx); err != nil {
		if !cancelled(ctx) {
			return reconciliation{}, err
		}
		return reconciliation{report: run.stoppedResult()}, nil
	}
	pass := newSetPass(r, checks, o, run.scopesToWalk(ctx))
	pass.accepted = run.accepted
	stopped := pass.compare(ctx, run.skus) != nil
	maps.Copy(run.latest, pass.targets)
	if stopped {
		run.report.resumable = pass.lastCheckpoint(ctx)
		return reconciliation{report: run.stoppedResult(), positions: pass.positions()}, nil //nolint:nilerr // the report says that the run was stopped
	}
	queries := pass.conclude(run.report)
	pass.noteCoverage(run.report)
	run.deductArchived(pass.archived)
	run.environment(ctx)
	run.noteChecksNotMade()
	report := run.result()
	return reconciliation{report, pass.members, queries, pass.positions(), run.nextTurns(), pass.paidLate}, nil
}

func orDefault[N int | time.Duration](n, fallback N) N {
	if n <= 0 {
		return fallback
	}
	return n
}

// cancelled reports whether the run was stopped. A deadline does not count: such a run goes on and reports
// what it could not read.
func cancelled(ctx context.Context) bool {
	return errors.Is(ctx.Err(), context.Canceled)
}

func stopCause(ctx context.Context) error {
	if cancelled(ctx) {
		return context.Cause(ctx)
	}
	return nil
}

func (r *Reconciler) counter() *stockcount.Counter {
	return &stockcount.Counter{Registry: r.Registry, Stocks: r.Stocks, Orders: r.Orders, Members: r.Members, Authority: r.Authority}
}

// PlaceOrders writes the version into the claims of orders that name none, where it can be proved. It then
// survives the loss of their reservations.
func (r *Reconciler) PlaceOrders(ctx context.Context, placer stockcount.Placer, activityID, skuID string) error {
	return r.counter().PlaceOrders(ctx, placer, activityID, skuID)
}

// PlaceOrdersOf is [Reconciler.PlaceOrders] for the SKUs in which a run had to ask Redis
// for the versions of orders.
func (r *Reconciler) PlaceOrdersOf(ctx context.Context, placer stockcount.Placer, report *Report) error {
	var errs []error
	for sku := range report.versionless {
		errs = append(errs, r.PlaceOrders(ctx, placer, sku.activityID, sku.skuID))
	}
	return errors.Join(errs...)
}
