package approval

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// Recounting is what a recount rests on: the stock that was seen, the evidence
// that was counted, and the numbers that follow from it.
type Recounting struct {
	State string        `json:"state"` // of meta
	Seen  lua.StockText `json:"seen"`  // the stock as it stands

	Undecided int64 `json:"undecided"`   // members of reservation_expiry
	Held      int64 `json:"held"`        // |E ∪ O|: units that reservations and orders hold
	ToBeTaken int64 `json:"to_be_taken"` // those of them that no unit was ever taken for, or whose unit was given back

	Becomes Stock `json:"becomes"`
}

// moved says what differs; empty for nothing.
func (r *Recounting) moved(is *Recounting) string {
	switch {
	case (r == nil) != (is == nil):
		return "what the recount rests on is there in one of the two only"
	case r == nil || *r == *is:
		return ""
	case r.State != is.State:
		return fmt.Sprintf("the state was %s, is %s", orNone(r.State), orNone(is.State))
	case r.Seen != is.Seen:
		return fmt.Sprintf("the stock was %s, is %s", textOf(r.Seen), textOf(is.Seen))
	default:
		return fmt.Sprintf("the evidence called for %s, calls for %s", textOf(r.Becomes.text()), textOf(is.Becomes.text()))
	}
}

func textOf(s lua.StockText) string {
	return fmt.Sprintf("initial %s, available %s, reserved %s, released_total %s",
		orNone(s.Initial), orNone(s.Available), orNone(s.Reserved), orNone(s.ReleasedTotal))
}

func (s Stock) text() lua.StockText {
	n := func(n int64) string { return strconv.FormatInt(n, 10) }
	return lua.StockText{Initial: n(s.Initial), Available: n(s.Available), Reserved: n(s.Reserved), ReleasedTotal: n(s.ReleasedTotal)}
}

// does says exactly what the recount does.
func (r *Recounting) does() string {
	text := fmt.Sprintf("replace [%s] by [%s]: %d units are held by reservations and orders", textOf(r.Seen), textOf(r.Becomes.text()), r.Held)
	if r.ToBeTaken > 0 {
		text += fmt.Sprintf(", of which %d are taken afterwards, by the repair or the approval of their findings", r.ToBeTaken)
	}
	return text + "; refused unless the scope is still stopped and the stock still this one"
}

// sums are the kinds of tasks about a version whose buckets' initial stocks are not
// what was allocated: units were lost on their way, or somebody changed a stock.
var sums = []string{reconcile.CheckAllocationMismatch, reconcile.CheckTransferConflict}

// recounted are the kinds whose remedy is a recount of one bucket.
var recounted = append([]string{reconcile.CheckInvariantBroken, reconcile.CheckCountDrift}, sums...)

// harmless are the findings beside which a scope may be recounted: they do not
// bear on how many units are held, or are counted for what they are. Every other
// one has to be put right before, most of them by --repair.
var harmless = []string{
	reconcile.CheckCountDrift, reconcile.CheckLostReservation, reconcile.CheckOrderAfterRelease, reconcile.CheckStatusBehind,
	reconcile.CheckOrderAfterReleasePending, reconcile.CheckOrphanMember, reconcile.CheckLeakedReservation,
	reconcile.CheckReleaseWithoutClaim, reconcile.CheckUserMarkerMismatch, reconcile.CheckRequestResultMismatch,
	reconcile.CheckMissingTTL, reconcile.CheckCancelledHoldsStock, reconcile.CheckOrderRenumbered,
}

// anyStock lets a scope be compared whose stock holds no numbers: nothing but
// reserved itself rests on them.
type anyStock struct{ *redisstore.Store }

func (s anyStock) Stocks(ctx context.Context, scopes []reservation.Scope) []reconcile.StockReply {
	replies := s.Store.Stocks(ctx, scopes)
	for i := range replies {
		if r := &replies[i]; strings.HasPrefix(r.Malformed, "stock.") {
			*r = reconcile.StockReply{Stock: reconcile.Stock{SendPending: r.SendPending, Expiry: r.Expiry}}
		}
	}
	return replies
}

// ErrIncomplete says that a source did not say all that a proposal rests on.
var ErrIncomplete = errors.New("could not be read completely, so nothing is proposed")

// evidence compares every member of the scope on both sides, as reconcile
// --deep does.
func (a *Approver) evidence(ctx context.Context, scope reservation.Scope) (*reconcile.Report, error) {
	checks := []string{reconcile.CheckCountDrift}
	for _, c := range reconcile.Checks() {
		if c.Level == reconcile.LevelSet && c.ID != reconcile.CheckDeficit {
			checks = append(checks, c.ID)
		}
	}
	r := reconcile.Reconciler{
		Registry: a.Postgres, Stocks: anyStock{a.Redis}, Orders: a.Postgres, Members: a.Redis, Claims: a.Postgres,
		Authority: pgstore.RepairGuard{Store: a.Postgres, Witness: a.Redis},
	}
	report, err := r.Run(ctx, reconcile.Options{
		Filter: reconcile.Filter{ActivityID: scope.ActivityID, SKUID: scope.SKUID, Version: &scope.Version, Bucket: &scope.Bucket},
		Checks: checks, Deep: true, Settle: a.Settle,
	})
	if err != nil {
		return nil, fmt.Errorf("compare Redis and PostgreSQL in %s: %w", scope, err)
	}
	if len(report.Incomplete) > 0 {
		i := report.Incomplete[0]
		return nil, fmt.Errorf("%s %w: %s: %s", scope, ErrIncomplete, i.Source, i.Reason)
	}
	return report, nil
}

// notRecountableError says why a scope cannot be recounted now.
type notRecountableError struct{ why string }

func (e *notRecountableError) Error() string { return e.why }

func notNow(format string, args ...any) error {
	return &notRecountableError{fmt.Sprintf(format, args...)}
}

// proposeRecount proposes new numbers for the scope, or says why there are none;
// nil where its stock is as the evidence says. It changes nothing.
func (a *Approver) proposeRecount(ctx context.Context, scope reservation.Scope) (*Proposal, error) {
	p := &Proposal{Scope: scope, ID: scope.Tag(), Action: None}
	counted, err := a.count(ctx, scope)
	if why, not := errors.AsType[*notRecountableError](err); not {
		p.Why = why.why
		p.Expected.Recount = &counted
		return p, nil
	}
	if err != nil {
		return nil, err
	}
	if counted.Seen == counted.Becomes.text() {
		return nil, nil //nolint:nilnil // nothing to propose is no error
	}
	p.Action, p.Does, p.Expected.Recount = Recount, counted.does(), &counted
	return p, nil
}

// proposeRecountFor proposes the recount of the plan's bucket. Where the task is
// about a version, that is the one that differs.
func (a *Approver) proposeRecountFor(ctx context.Context, plan *Plan) (err error) {
	if slices.Contains(sums, plan.Task.Kind) {
		if plan.Scope, err = a.differing(ctx, plan.Scope); err != nil {
			return err
		}
	}
	p, err := a.proposeRecount(ctx, plan.Scope)
	if p != nil {
		plan.Proposals = []Proposal{*p}
	}
	return err
}

// differing is the first bucket of the version whose initial stock is not what its
// registration and its transfers make it; the scope itself if it is one, or if
// none is, or if that cannot be told.
func (a *Approver) differing(ctx context.Context, scope reservation.Scope) (reservation.Scope, error) {
	versions, err := a.Postgres.Versions(ctx, transfer.FilterOf(transfer.KeyOf(scope)))
	if err != nil || len(versions) != 1 {
		return scope, err
	}
	books := transfer.Reader{Journal: a.Postgres, Stocks: a.Redis}.Books(ctx, versions)[0]
	differs := func(id int64) bool { return books.Buckets[id].Initial != books.Expected(id) }
	told := books.Check() == nil
	for _, b := range versions[0].Buckets {
		if told && !differs(scope.Bucket) && differs(b.ID) {
			scope.Bucket = b.ID
		}
	}
	return scope, nil
}

// count finds the numbers that the evidence calls for.
func (a *Approver) count(ctx context.Context, scope reservation.Scope) (Recounting, error) {
	var r Recounting
	var err error
	if r.State, r.Seen, err = a.Redis.StockText(ctx, scope); err != nil {
		return r, err
	}
	if err := r.stopped(scope); err != nil {
		return r, err
	}
	books, err := a.books(ctx, scope)
	if err != nil {
		return r, err
	}
	initial := books.Expected(scope.Bucket)
	report, err := a.evidence(ctx, scope)
	if err != nil {
		return r, err
	}
	if err := r.take(report); err != nil {
		return r, err
	}
	state, stock, err := a.Redis.StockText(ctx, scope)
	if err != nil {
		return r, err
	}
	if state != r.State || stock != r.Seen {
		return r, notNow("its stock moves while it is read: look again")
	}
	r.Becomes = Stock{Initial: initial, Reserved: r.Held - r.ToBeTaken}
	r.Becomes.Available = initial - r.Becomes.Reserved
	if err := fits(books, scope, initial); err != nil {
		return r, err
	}
	if r.Becomes.Available < 0 {
		return r, notNow("%d units are held, and the bucket was given %d: more was sold than there is, cancel orders first", r.Becomes.Reserved, initial)
	}
	// It is for audit only; what is no number cannot be kept.
	if n, err := reservation.ParseNumber(r.Seen.ReleasedTotal); err == nil {
		r.Becomes.ReleasedTotal = n
	}
	return r, nil
}

// stopped says why a scope may not be recounted, whatever the evidence is.
func (r *Recounting) stopped(scope reservation.Scope) error {
	switch {
	case r.Seen.Initial == "" || r.Seen.Available == "" || r.Seen.Reserved == "":
		return notNow("config_missing: the stock is not there, or incomplete, and is never filled again")
	case r.State == "CLOSED":
		return notNow("the scope is CLOSED: orders of a closed version may be archived, so that what it holds cannot be counted any more, and nothing is sold from it")
	case r.State != "PAUSED":
		return notNow("the scope is %s: pause it first with `reconciler scope pause %s`, then look again", orNone(r.State), scopeFlags(scope))
	default:
		return nil
	}
}

// books are those of the scope's version, of which its own bucket has the markers
// alone: its stock may hold no numbers.
func (a *Approver) books(ctx context.Context, scope reservation.Scope) (transfer.Books, error) {
	versions, err := a.Postgres.Versions(ctx, transfer.FilterOf(transfer.KeyOf(scope)))
	if err != nil {
		return transfer.Books{}, err
	}
	if len(versions) != 1 || !slices.ContainsFunc(versions[0].Buckets, func(b transfer.Bucket) bool { return b.ID == scope.Bucket }) {
		return transfer.Books{}, notNow("the scope is not registered, or past its retention")
	}
	queries := versions[0].Queries()
	books := versions[0].Keep(a.Redis.ReadTransfers(ctx, queries))
	for _, q := range queries {
		r := books.Buckets[q.Scope.Bucket]
		if q.Scope == scope {
			if r.Markers, err = a.Redis.TransferMarkers(ctx, scope, q.Transfers); err != nil {
				return books, notNow("%v", err)
			}
			books.Buckets[scope.Bucket] = transfer.Reading{Markers: r.Markers}
			continue
		}
		if r.Err != nil || r.WrongData != "" || r.Initial == lua.Missing {
			return books, notNow("the stock of its sibling %s could not be read: look again", q.Scope)
		}
	}
	return books, nil
}

// fits makes sure that the bucket's initial stock, those of its siblings and what
// is in transit are no more than was allocated. They are when the journal lost a
// transfer, whose units are in another bucket.
func fits(books transfer.Books, scope reservation.Scope, initial int64) error {
	own := books.Buckets[scope.Bucket]
	own.Initial = initial
	books.Buckets[scope.Bucket] = own
	if over := books.Difference(); over > 0 {
		return notNow("with %d units in it the buckets would have %d of the %d that were allocated: a transfer may have lost its row in the journal, see docs/transfers.md",
			initial, books.Version.Allocated+over, books.Version.Allocated)
	}
	return nil
}

// take counts what the report says is held. The report is complete.
func (r *Recounting) take(report *reconcile.Report) error {
	if len(report.Scopes) != 1 || report.Scopes[0].Deviation == nil || report.Scopes[0].Redis == nil {
		return notNow("its numbers could not be compared: look again")
	}
	row := report.Scopes[0]
	if row.InMotion {
		return notNow("it moves while it is read: look again")
	}
	r.Undecided = *row.Redis.ReservationExpiry
	r.Held = *row.Redis.Reserved - *row.Deviation
	for _, f := range report.Findings {
		if err := inTheWay(f); err != nil {
			return err
		}
		if f.Check == reconcile.CheckOrderAfterRelease || f.Check == reconcile.CheckLostReservation && f.Evidence.Redis["unit_deducted"] == false {
			r.ToBeTaken++
		}
	}
	return nil
}

// inTheWay says why a scope may not be recounted beside a finding; nil if it may.
func inTheWay(f reconcile.Finding) error {
	switch {
	case !slices.Contains(harmless, f.Check):
		return notNow("%s of %s stands in the way: %s", f.Check, f.Subject, f.Repair.Detail)
	case f.Check == reconcile.CheckOrphanMember && f.Evidence.Redis[string(reservation.ReservationExpiry)] == false:
		return notNow("reservation %s is not counted, so that its unit would be given back twice: approve its task %s first", f.Subject, f.Check)
	case f.Check == reconcile.CheckLeakedReservation && f.Evidence.Postgres["claim"] == nil:
		return notNow("an order could still come for reservation %s, which leaked: approve its fence in the task %s first", f.Subject, f.Check)
	case f.Check == reconcile.CheckLostReservation && f.Evidence.Redis["unit_deducted"] == nil:
		return notNow("reservation %s of a cancelled order was lost, and its unit is still deducted: run `reconciler reconcile --repair` first", f.Subject)
	default:
		return nil
	}
}

// proposeLeaked proposes for a scope from which reservations leaked: first the
// fence of each for which an order could still come, then the recount.
func (a *Approver) proposeLeaked(ctx context.Context, t pgstore.Task, scope reservation.Scope, sel Selection) ([]Proposal, bool, error) {
	report, err := a.evidence(ctx, scope)
	if err != nil {
		return nil, false, err
	}
	var ids []string
	for _, f := range report.Findings {
		if f.Check == reconcile.CheckLeakedReservation && f.Evidence.Postgres["claim"] == nil {
			ids = append(ids, f.Subject)
		}
	}
	if len(ids) > 0 {
		truncated := len(ids) > sel.Max
		proposals, err := a.proposeFor(ctx, t, scope, ids[:min(len(ids), sel.Max)])
		return proposals, truncated, err
	}
	if *report.Scopes[0].Deviation <= 0 {
		return nil, false, nil
	}
	p, err := a.proposeRecount(ctx, scope)
	if p == nil || err != nil {
		return nil, false, err
	}
	return []Proposal{*p}, false, nil
}

// recount carries out a recount, if it is still what was proposed.
func (a *Approver) recount(ctx context.Context, plan Plan, p Proposal, by Act) ([]Result, error) {
	if err := a.admitted(ctx, plan, []Proposal{p}); err != nil {
		return nil, err
	}
	w := &work{plan: plan, by: by, results: []Result{{Proposal: p}}}
	r := &w.results[0]
	now, err := a.proposeRecount(ctx, plan.Scope)
	if err != nil {
		return nil, err
	}
	r.Before = Values{World: World{Recount: p.Expected.Recount}}
	switch {
	case now == nil:
		r.is(Already, "its stock is as the evidence says")
	case now.Action == None:
		r.is(Moved, now.Why)
	default:
		r.Before.Recount = now.Expected.Recount
		if moved := p.Expected.Recount.moved(now.Expected.Recount); moved != "" {
			r.is(Moved, moved)
		}
	}
	if r.Outcome != "" {
		return w.results, a.finishRecount(ctx, plan, r, now)
	}
	if err := a.Postgres.AuditEach(ctx, w.entries([]*Result{r}, "repair_started")); err != nil {
		return nil, fmt.Errorf("nothing is done without its entry in the audit trail: %w", err)
	}
	a.runRecount(ctx, r)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), afterLimit)
	defer cancel()
	r.After = a.readRecounted(ctx, plan.Scope)
	err = a.Postgres.AuditEach(ctx, w.entries([]*Result{r}, "repair_ended"))
	if err != nil {
		err = fmt.Errorf("what was done is not in the audit trail, only that it was begun: %w", err)
	}
	return w.results, errors.Join(err, a.finishRecount(ctx, plan, r, nil))
}

// runRecount runs the script, and tells the gateways.
func (a *Approver) runRecount(ctx context.Context, r *Result) {
	e := r.Expected.Recount
	reply, err := a.Redis.Recount(ctx, r.Scope, lua.RecountArgs{
		Seen: e.Seen, Initial: e.Becomes.Initial, Available: e.Becomes.Available, Reserved: e.Becomes.Reserved, ReleasedTotal: e.Becomes.ReleasedTotal,
	})
	switch {
	case err != nil:
		r.failed(err)
	case reply.Code == lua.RecountDone:
		r.is(Applied, "")
	case reply.Code == lua.RecountAlready:
		r.is(Already, "somebody else was faster")
	case reply.Code == lua.RecountChanged, reply.Code == lua.RecountNotStopped:
		r.is(Moved, "recount.lua refused: "+reply.Code.String())
	default:
		r.is(Refused, "recount.lua refused: "+reply.Code.String())
	}
	if r.Outcome != Applied {
		return
	}
	if e.Becomes.Available == 0 {
		_ = a.Redis.PublishSoldOut(ctx, r.Scope) // best effort (spec §5)
	} else {
		_ = a.Redis.PublishAvailable(ctx, []reservation.Scope{r.Scope})
	}
}

// readRecounted reads the stock as it is afterwards, for the audit trail.
func (a *Approver) readRecounted(ctx context.Context, scope reservation.Scope) Values {
	state, seen, err := a.Redis.StockText(ctx, scope)
	if err != nil {
		return Values{}
	}
	return Values{World: World{Recount: &Recounting{State: state, Seen: seen}}, Stock: a.stock(ctx, scope)}
}

// finishRecount forgets a proposal that is carried out, and keeps in the place
// of one from which the world moved what would be proposed now.
func (a *Approver) finishRecount(ctx context.Context, plan Plan, r *Result, now *Proposal) error {
	if r.Outcome == Refused || r.Outcome == Failed { // still proposed
		return nil
	}
	if err := a.Postgres.DropProposals(ctx, plan.Task.ID, []string{r.ID}); err != nil {
		return fmt.Errorf("what is carried out is still proposed: %w", err)
	}
	if now == nil {
		return nil
	}
	return a.Keep(ctx, Plan{Task: plan.Task, Proposals: []Proposal{*now}})
}
