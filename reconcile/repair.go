package reconcile

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// RepairOptions say what a run may put right.
type RepairOptions struct {
	Actor string // who repairs, for the audit trail
	// Lock locks an activity for repairs; after an error the activity is skipped. nil: the caller holds the locks.
	Lock func(ctx context.Context, activityID string) (unlock func(), err error)
	// Approve receives the number of planned repairs. If it is nil or returns false, nothing is changed.
	Approve func(planned int) bool
	Max     int // repairs of one run; 0: no limit
	Policy  reservation.Policy
	// FillDeficit gives a bucket that has no unit left for its orders the units of
	// other buckets, by a transfer.
	FillDeficit bool
	// Returner repairs cancelled_order_holds_stock. nil leaves that to the daemon's job.
	Returner Returner
	// Follower repairs offers_too_many. nil leaves that to an operator.
	Follower Follower
	// UnlimitedRestores exempts from Max the repairs that restore what Redis has lost. While they wait, Redis sells
	// what it must not. A quick run with a deadline then also restores, unasked, what it finds only after its repairs.
	UnlimitedRestores bool
}

type findingKey struct {
	check   string
	scope   reservation.Scope
	subject string
}

func keyOf(f Finding) findingKey { return findingKey{f.Check, f.Scope.Reservation(), f.Subject} }

// repairer carries out the repairs of a run.
type repairer struct {
	members      memberReader
	queries      map[findingKey]stockcount.MemberQuery
	mender       Mender
	reapplier    Reapplier // nil if the mender is none
	mover        Mover
	books        *transfer.Reader
	batch        int
	guard        Guard
	trail        Trail
	options      RepairOptions
	report       *Report
	deficit      map[reservation.Ref]bool
	counter      *stockcount.Counter
	stillCounted map[reservation.Ref]bool   // lost orders whose bucket has not lost their units
	mayWait      func(reservation.Ref) bool // see [reconciliation.mayWait]; nil: no order may
	gaps         []Incomplete               // of the audit trail
	tried        bool

	keptNumbers map[reservation.VersionID]bool            // the guard's answers
	recreated   map[reservation.VersionID]map[string]bool // likewise
	renumberAll bool                                      // an operator has asked for that
}

// item is a finding on its way to repair.
type item struct {
	finding *Finding
	query   stockcount.MemberQuery
	before  *view
}

// repair plans the repairs, asks for approval and carries them out. A stopped run finishes its current page.
func (p *repairer) repair(ctx context.Context) {
	planned := p.plan(ctx)
	n := 0
	for _, step := range planned {
		n += len(step)
	}
	if n == 0 || p.options.Approve == nil || !p.options.Approve(n) {
		return
	}
	p.execute(ctx, planned)
}

// execute carries out the repairs of each [taskkind.Turn], under the locks of their activities.
func (p *repairer) execute(ctx context.Context, planned [][]*item) {
	planned, unlock := p.lock(ctx, planned)
	defer unlock()
	for i, step := range planned {
		turn := taskkind.Turn(i)
		if turn == taskkind.ReturnTurn {
			p.returnUnits(ctx, step)
			continue
		}
		if turn == taskkind.FollowTurn {
			p.followShop(ctx, step)
			continue
		}
		if turn == taskkind.RestoreTurn {
			p.findStillCounted(ctx, step)
		}
		for page := range slices.Chunk(step, p.batch) {
			if ctx.Err() != nil {
				return
			}
			if err := p.guard.MayChange(ctx); err != nil {
				skipAll(page, "", err)
				continue
			}
			p.tried = true
			p.repairPage(ctx, turn, page)
		}
	}
}

func (p *repairer) repairPage(ctx context.Context, turn taskkind.Turn, page []*item) {
	switch turn {
	case taskkind.ReapplyTurn:
		p.reapply(ctx, page)
	case taskkind.RestoreTurn:
		p.restorePage(ctx, page)
	case taskkind.TransferTurn:
		p.finishTransfers(ctx, page)
	default:
		p.page(ctx, page)
	}
}

// lock locks the activities to repair, and skips those that another run has locked.
func (p *repairer) lock(ctx context.Context, planned [][]*item) (ours [][]*item, unlock func()) {
	var held []func()
	unlock = func() {
		for _, f := range held {
			f()
		}
	}
	if p.options.Lock == nil {
		return planned, unlock
	}
	tried := map[string]error{}
	for i := range planned {
		planned[i] = slices.DeleteFunc(planned[i], func(it *item) bool {
			activity := it.finding.Scope.ActivityID
			if _, known := tried[activity]; !known {
				release, err := p.options.Lock(ctx, activity)
				if tried[activity] = err; err == nil {
					held = append(held, release)
				}
			}
			if err := tried[activity]; err != nil {
				it.finding.skip(oneLine(err.Error()))
				return true
			}
			return false
		})
	}
	return planned, unlock
}

// plan finds what is to be repaired, for each [taskkind.Turn] and up to the limit.
func (p *repairer) plan(ctx context.Context) [][]*item {
	planned := make([][]*item, taskkind.Turns)
	planned[taskkind.ReapplyTurn] = p.planReapply(ctx)
	for i := range p.report.Findings {
		f := &p.report.Findings[i]
		query, known := p.repairable(*f)
		switch turn := taskkind.Of(f.Check).Turn; {
		case !known || f.Repair.Kind != RepairAutomatic && !p.follows(*f) || turn == taskkind.NotRepaired:
		case p.incomplete(*f):
			f.skip("the evidence of the scope is incomplete")
		case f.Check == CheckOrderRenumbered && f.cause != causeNumberOfLost && p.keepsNumbers(ctx, query.Scope.VersionID()) && !p.wasRecreated(ctx, query.Ref):
			f.skip("most order numbers of this sale differ, or could not be sampled: run `reconciler doctor`")
		default:
			planned[turn] = append(planned[turn], &item{finding: f, query: query})
		}
	}
	for i := range planned {
		planned[i] = p.skipHeld(ctx, planned[i])
	}
	p.share(planned)
	for i := range planned {
		planned[i] = slices.DeleteFunc(planned[i], func(it *item) bool { return it.finding.Repair.State != RepairStatePlanned })
	}
	return planned
}

// keepsNumbers reports whether the order numbers that Redis has of a version must stay: see [Guard].NumbersMostlyDiffer.
func (p *repairer) keepsNumbers(ctx context.Context, v reservation.VersionID) bool {
	if _, asked := p.keptNumbers[v]; !asked && !p.renumberAll {
		differ, err := p.guard.NumbersMostlyDiffer(ctx, v)
		p.keptNumbers[v] = differ || err != nil
	}
	return p.keptNumbers[v]
}

// wasRecreated reports whether the order number in Redis is known to be that of a lost order.
func (p *repairer) wasRecreated(ctx context.Context, ref reservation.Ref) bool {
	v := ref.Scope.VersionID()
	if _, asked := p.recreated[v]; !asked {
		p.recreated[v], _ = p.guard.RecreatedOrders(ctx, v) // after an error the finding stands
	}
	return p.recreated[v][ref.ID]
}

// share applies the limit of repairs. Steps and SKUs take turns, so that a flood in one does not starve the
// others. Empty order numbers get what is left.
func (p *repairer) share(planned [][]*item) {
	var groups [][]*Finding
	var fills []*Finding

	for turn, step := range planned {
		at := map[skuName]int{}

		for _, it := range step {
			switch f := it.finding; {
			case p.options.UnlimitedRestores && taskkind.Turn(turn).Restores():
				f.Repair.State = RepairStatePlanned
			case f.cause == causeUnnumbered:
				fills = append(fills, f)
			default:
				sku := skuName{f.Scope.ActivityID, f.Scope.SKUID}
				if _, known := at[sku]; !known {
					at[sku] = len(groups)
					groups = append(groups, nil)
				}

				groups[at[sku]] = append(groups[at[sku]], f)
			}
		}
	}

	for i, f := range append(inTurns(groups), fills...) {
		if p.options.Max > 0 && i >= p.options.Max {
			f.skip("the run has reached its limit of repairs")
		} else {
			f.Repair.State = RepairStatePlanned
		}
	}
}

// inTurns lists the first finding of each group, then the second of each, and so on.
func inTurns(groups [][]*Finding) (findings []*Finding) {
	for turn := 0; len(groups) > 0; turn++ {
		for _, group := range groups {
			findings = append(findings, group[turn])
		}

		groups = slices.DeleteFunc(groups, func(group []*Finding) bool { return len(group) == turn+1 })
	}

	return findings
}

func (f *Finding) skip(why string) {
	f.Repair.State = RepairStateNone
	f.Repair.Detail = skippedPrefix + why
}

const skippedPrefix = "skipped: "

// RepairSkipped reports whether a repair was asked for and left out. Its detail says why.
func (f *Finding) RepairSkipped() bool { return strings.HasPrefix(f.Repair.Detail, skippedPrefix) }

func (f *Finding) failed(why string) {
	f.Repair.State, f.Repair.Detail = RepairStateFailed, oneLine(why)
}

// skipHeld drops the items in scopes that an operator holds, or all of them if that cannot be read.
func (p *repairer) skipHeld(ctx context.Context, items []*item) []*item {
	if len(items) == 0 {
		return nil
	}
	held, err := p.guard.HeldScopes(ctx)
	if err != nil {
		skipAll(items, "cannot read which scopes are held: ", err)
		return nil
	}
	return slices.DeleteFunc(items, func(i *item) bool {
		isHeld := slices.Contains(held, i.finding.Scope.Reservation())
		if isHeld {
			i.finding.skip("a person holds the scope")
		}
		return isHeld
	})
}

func skipAll(items []*item, why string, err error) {
	for _, i := range items {
		i.finding.skip(why + oneLine(err.Error()))
	}
}

// pageLimit is the time that a page of repairs gets to finish, even if the run is stopped.
const pageLimit = 30 * time.Second

func (f *Finding) done(what string) {
	f.Repair.State, f.Repair.Detail = RepairStateDone, what
}

// merge adds the repairs to the report made after them. A repaired finding stays as done and does not count. A
// finding that could not be checked again stays unchanged.
func (p *repairer) merge(after *Report) *Report {
	stands := map[findingKey]*Finding{}
	for i := range after.Findings {
		stands[keyOf(after.Findings[i])] = &after.Findings[i]
	}
	var kept []Finding // appended last, since appending invalidates the pointers above
	for _, f := range p.report.Findings {
		now, still := stands[keyOf(f)]
		switch {
		case still && f.unasked:
			now.takeWithholding(f.Repair)
		case still && f.Repair.State == RepairStateDone:
			now.Repair = f.Repair
			now.failed(f.Repair.Detail + ", but the finding is back")
		case still && (f.Repair.Kind == RepairAutomatic || lostChange(f)):
			now.Repair = f.Repair
		case !still && (f.Repair.State == RepairStateDone || after.unread(f)):
			kept = append(kept, f)
		}
	}
	after.Findings = append(after.Findings, kept...)
	p.nameDeficits(after)
	after.RunID, after.StartedAt = p.report.RunID, p.report.StartedAt
	after.Incomplete = append(after.Incomplete, p.gaps...)
	after.finish(after.FinishedAt)
	return after
}

// unread reports whether this run was unable to check an earlier finding.
func (r *Report) unread(f Finding) bool {
	check, _ := FindCheck(f.Check)
	return slices.ContainsFunc(r.Incomplete, func(i Incomplete) bool {
		switch {
		case i.Scope == nil:
			return true
		case i.ofUnplaced, i.ofMembers && check.Level != LevelSet:
			return false
		case i.ofSKU:
			return f.Check == CheckUnregisteredScope && i.Scope.ActivityID == f.Scope.ActivityID && i.Scope.SKUID == f.Scope.SKUID
		default:
			return *i.Scope == f.Scope
		}
	})
}

// nameDeficits turns lost reservations into deficits if no unit was left for them.
func (p *repairer) nameDeficits(r *Report) {
	for i := range r.Findings {
		f := &r.Findings[i]
		if f.Check == CheckLostReservation && p.deficit[reservation.Ref{Scope: f.Scope.Reservation(), ID: f.Subject}] {
			f.Check, f.cause = CheckDeficit, "no_unit"
			f.Message += ", and no unit is left for it"
		}
	}
}

// cutOff returns the report of a run that was stopped during its repairs.
func (p *repairer) cutOff() *Report {
	for i := range p.report.Findings {
		if f := &p.report.Findings[i]; f.Repair.State == RepairStatePlanned {
			f.skip("the run was told to stop first")
		}
	}
	p.nameDeficits(p.report)
	p.report.Incomplete = append(p.report.Incomplete, p.gaps...)
	p.report.stop("the run was told to stop while it repaired: the result was not compared again")
	p.report.finish(time.Now())
	return p.report
}

// repairable returns the member of a finding, and whether this run can repair it.
func (p *repairer) repairable(f Finding) (stockcount.MemberQuery, bool) {
	if f.Check == CheckStuckTransfer {
		return stockcount.MemberQuery{}, p.mover != nil
	}
	if p.follows(f) {
		return stockcount.MemberQuery{}, true
	}
	query, known := p.queries[keyOf(f)]
	return query, known && (f.Check != CheckCancelledHoldsStock || p.options.Returner != nil)
}

func (p *repairer) incomplete(f Finding) bool {
	if f.Check != CheckStuckTransfer && f.Check != CheckOffersTooMany {
		return p.members.scopes[f.Scope.Reservation()].Failed()
	}
	return slices.ContainsFunc(p.report.Incomplete, func(i Incomplete) bool { return i.Scope == nil || *i.Scope == f.Scope && !i.ofUnplaced })
}

// audited runs carryOut between two entries in the audit trail. If the first entry fails, nothing is changed.
func (p *repairer) audited(ctx context.Context, items []*item, carryOut func(context.Context)) {
	if err := p.trail.NoteRepairs(ctx, p.notes(RepairStarted, items)); err != nil {
		skipAll(items, "cannot write the audit trail: ", err)
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), pageLimit)
	defer cancel()
	carryOut(ctx)
	if err := p.trail.NoteRepairs(ctx, p.notes(RepairEnded, items)); err != nil {
		p.gaps = append(p.gaps, Incomplete{
			Source: SourcePostgres, Reason: fmt.Sprintf("the outcome of %d repairs is missing from the audit trail: %s", len(items), oneLine(err.Error())),
		})
	}
}

func (p *repairer) notes(stage RepairStage, items []*item) []RepairNote {
	notes := make([]RepairNote, len(items))
	for k, i := range items {
		f := i.finding
		notes[k] = RepairNote{
			Stage: stage, Actor: p.options.Actor, RunID: p.report.RunID, Check: f.Check, Scope: f.Scope.Reservation(),
			Subject: f.Subject, Why: f.Message, Before: f.Repair.Before,
		}
		if stage == RepairEnded {
			notes[k].After = f.Repair.After
			notes[k].Outcome = string(f.Repair.State) + ": " + f.Repair.Detail
		}
	}
	return notes
}

// Returner puts the units of cancelled orders on sale again. It reads its own evidence, obeys the mode and writes
// the audit trail itself.
type Returner interface {
	// ReturnUnits returns the reason for each reservation that keeps its unit.
	ReturnUnits(ctx context.Context, refs []reservation.Ref) (kept map[reservation.Ref]string)
}

// returnUnits hands over all items at once, so that the grace is awaited only once.
func (p *repairer) returnUnits(ctx context.Context, items []*item) {
	if len(items) == 0 || ctx.Err() != nil {
		return
	}
	refs := make([]reservation.Ref, len(items))
	for k, i := range items {
		refs[k] = i.query.Ref
	}
	p.tried = true
	kept := p.options.Returner.ReturnUnits(ctx, refs)
	for _, i := range items {
		if why, is := kept[i.query.Ref]; is {
			i.finding.skip(oneLine(why))
			continue
		}
		i.finding.Repair.Before, i.finding.Repair.After = i.finding.Evidence.Redis, map[string]any{"hash": false}
		i.finding.done("its unit is on sale again")
	}
}

// finishTransfers drives stuck transfers as far as it can. The reconciliation after the repairs shows what is
// left.
func (p *repairer) finishTransfers(ctx context.Context, items []*item) {
	scopes := make([]reservation.Scope, len(items))
	for k, i := range items {
		scopes[k], i.finding.Repair.Before = i.finding.Scope.Reservation(), i.finding.Evidence.Redis
	}
	p.audited(ctx, items, func(ctx context.Context) {
		err := p.mover.FinishTransfers(ctx, scopes, p.options.FillDeficit)
		for _, i := range items {
			i.finding.Repair.After = p.markers(ctx, i.finding.Scope.Reservation())
			if err != nil {
				i.finding.failed(err.Error())
			} else {
				i.finding.done("the transfer was finished")
			}
		}
	})
}

// markers are the values of a donor's transfers after a repair.
func (p *repairer) markers(ctx context.Context, donor reservation.Scope) map[string]any {
	versions, err := p.books.Journal.Versions(ctx, transfer.FilterOf(transfer.KeyOf(donor)))
	if err != nil {
		return nil // the run after the repairs says what cannot be read
	}
	markers := map[string]any{}
	for _, b := range p.books.Books(ctx, versions) {
		for _, pair := range b.Pairs() {
			if pair.Transfer.Scope() == donor {
				markers[pair.Transfer.ID] = map[string]any{"out": pair.Out().Amount, "in": pair.In().Amount}
			}
		}
	}
	return map[string]any{"transfers": markers}
}

// restoreOrders restores reservations. If a bucket has no unit left, it fetches units from other buckets and
// tries again.
func (p *repairer) restoreOrders(ctx context.Context, requests []reservation.RestoreRequest) []reservation.RestoreReply {
	replies := p.mender.RestoreOrders(ctx, requests)
	short := map[reservation.Scope][]int{}
	for i, reply := range replies {
		if reply.Err == nil && reply.Deficit {
			short[requests[i].Scope] = append(short[requests[i].Scope], i)
		}
	}
	for scope, at := range short {
		came, err := p.fillDeficit(ctx, scope, len(at))
		if err != nil {
			for _, i := range at {
				replies[i].Err = err
			}
		}
		if came == 0 {
			continue
		}
		again := make([]reservation.RestoreRequest, len(at))
		for k, i := range at {
			again[k] = requests[i]
		}
		for k, reply := range p.mender.RestoreOrders(ctx, again) {
			replies[at[k]] = reply
		}
	}
	return replies
}
