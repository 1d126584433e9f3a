package approval

import (
	"context"
	"errors"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/internal/stock/allocator"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// Redis offers more or less than the shop has, or the shop's counter of sold units differs from its orders. The
// approval makes Redis follow the shop.
func init() {
	remedies[taskkind.ShopStock] = remedy{
		find:  (*Approver).proposeOfferFor,
		apply: (*Approver).changeOffer,
	}
}

// OfferChange is what [Follow] or [Book] does. Neither number changes while buyers buy, so a busy sale can be approved.
type OfferChange struct {
	Units      int64 `json:"units"`      // added to Redis; below zero, taken out
	Difference int64 `json:"difference"` // the shop's counter minus its active orders, as booked afterwards
}

func (c OfferChange) does(action Action) texts.Text {
	switch {
	case action == Book:
		return texts.Say("offer.book", "difference", c.Difference, "units", -c.Units)
	case c.Units > 0:
		return texts.Say("offer.again", "units", c.Units)
	default:
		return texts.Say("offer.follow", "units", -c.Units)
	}
}

// offerAction is the action for a task about the shop's stock.
func offerAction(t pgstore.Task) Action {
	if t.Kind != reservation.TaskReturnsWaiting || t.Cause == reconcile.CheckOffersTooMany {
		return Follow
	}
	return Book
}

func (a *Approver) keeper() *allocator.Keeper { return a.allocator.As(a.actor) }

// refusalOfOffer words an error for which [allocator.Refused] holds.
func refusalOfOffer(err error, scope reservation.Scope) texts.Text {
	if errors.Is(err, stockcount.ErrNoOffer) {
		return texts.Say("offer.not_compared", "flags", texts.VersionFlags(scope.VersionID()))
	}
	return texts.Say("approval.error", "error", err)
}

// planOffer counts the task's version. It returns no proposal if nothing is left to do.
func (a *Approver) planOffer(ctx context.Context, plan Plan) (allocator.Plan, *Proposal, error) {
	p := &Proposal{Scope: plan.Scope, ID: plan.Scope.Tag(), Action: offerAction(plan.Task)}
	raises := plan.Task.Kind == reconcile.CheckOffersTooFew
	keeper := a.keeper()
	if plan.Task.Kind == reservation.TaskReturnsWaiting { // the daemon that opened the task resells
		keeper = keeper.WithReselling()
	}
	change, err := keeper.Plan(ctx, plan.Scope.VersionID(), ledger.Permission{Book: p.Action == Book, Lower: !raises, Raise: raises})
	switch {
	case allocator.Refused(err):
		p.Action, p.Why, p.Expected.Offer = None, refusalOfOffer(err, plan.Scope), &OfferChange{}
		return change, p, nil
	case err != nil:
		return change, nil, err
	case p.Action == Follow && (change.Units() == 0 || change.Units() > 0 != raises), p.Action == Book && change.Difference == change.Seen.Corrections.Difference:
		return change, nil, nil
	}
	p.Expected.Offer = &OfferChange{change.Units(), change.Difference}
	p.UpperLimit = change.Seen.Chain.ShowsFree()
	p.Revision = change.Seen.Corrections.Revision
	p.Does = p.text(a.remedy)
	return change, p, nil
}

func (a *Approver) proposeOfferFor(ctx context.Context, plan *Plan) error {
	_, p, err := a.planOffer(ctx, *plan)
	if p != nil {
		plan.Proposals = []Proposal{*p}
	}
	return err
}

// changeOffer carries out the plan's one proposal, as far as a new count confirms it. The stock correction writes the audit
// trail in its own transaction.
func (a *Approver) changeOffer(ctx context.Context, report *Report, by Act) error {
	plan := report.Plan
	if len(plan.Proposals) == 0 {
		return nil
	}
	p := plan.Proposals[0]
	r := Result{Proposal: p, Outcome: Nothing, Detail: p.Why, Before: Values{World: p.Expected, Stock: a.stock(ctx, plan.Scope)}}
	var err error
	if p.Action != None {
		err = a.correctOffer(ctx, plan, &r, by)
	}
	r.After = Values{World: p.Expected, Stock: a.stock(ctx, plan.Scope)}
	report.Results = append(report.Results, r)
	return err
}

func (a *Approver) correctOffer(ctx context.Context, plan Plan, r *Result, by Act) error {
	if err := a.mayApply(ctx, plan, []Proposal{r.Proposal}); err != nil {
		return err
	}

	change, now, err := a.planOffer(ctx, plan)
	if err != nil {
		return err
	}

	change, approved := approvedPart(change, r.Expected.Offer)
	switch {
	case now == nil:
		r.set(Already, texts.Say("recount.right"))
	case now.Action == None:
		r.set(Refused, now.Why)
	case !approved:
		r.set(Moved, now.Does)
	default:
		switch _, err := a.keeper().Correct(ctx, change, by.Reason); {
		case errors.Is(err, pgstore.ErrCorrectedMeanwhile):
			r.set(Moved, texts.Say("approval.faster"))
		case allocator.Refused(err):
			r.set(Refused, refusalOfOffer(err, r.Scope))
		case err != nil:
			r.failed(err)
		default:
			r.Does = OfferChange{change.Units(), change.Difference}.does(r.Action)
			r.set(Applied, texts.Text{})
			now = nil
		}
	}
	return a.finishOne(ctx, plan, r, now)
}

// approvedPart returns what both the operator and a new count agree on. With a view of the free units, that is the smaller
// change: an approval for 30 units withdraws 30 of 33 missing ones, or all of 28. With a counter, both must be the same.
func approvedPart(change allocator.Plan, shown *OfferChange) (_ allocator.Plan, approved bool) {
	if shown == nil {
		return change, false
	}

	same := *shown == OfferChange{change.Units(), change.Difference}
	if same || !change.Seen.Chain.ShowsFree() {
		return change, same
	}
	if shown.Units > 0 {
		return change, change.Units() > 0 && change.Units() <= shown.Units
	}

	booked := change.Seen.Corrections.Difference
	change.Plan = change.BookingAtMost(max(shown.Difference, booked), change.Seen.Holding).FollowingAtMost(-shown.Units)
	changesAnything := change.Moves() || change.Difference != booked

	return change, changesAnything && change.Units() >= shown.Units && change.Units() <= 0
}
