package approval

import (
	"cmp"
	"context"
	"slices"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// InFlight is a reservation that was sent before an approval's cut-off, and whose message is not consumed yet, or only just. The
// approval covers it if it is silent at its expiry.
type InFlight struct {
	ID       string
	CutoffMS int64
}

// trimInFlight keeps at most spare of the plan's in-flight reservations. A plan without proposals approves nothing, and keeps none.
func trimInFlight(p *Plan, spare int) {
	if len(p.Proposals) == 0 || spare < 0 {
		spare = 0
	}

	p.InFlight = p.InFlight[:min(len(p.InFlight), spare)]
}

// exemptByMax reports whether the operator's explicit --max replaces max_release for the plan's releases.
func (p Plan) exemptByMax() bool { return remedyOf(p.Task).exemptWithMax && p.Selection.Many }

// ShareMax applies one limit to plans that are approved together. Their proposals are all kept, and their in-flight
// reservations share the rest, in the order of the plans.
//
// For example, two plans have 40 proposals and 15 in-flight reservations each. A limit of 100 leaves room for 20 of those:
// 15 in the first plan and 5 in the second.
func ShareMax(plans []Plan, limit int) {
	spare := limit
	for i := range plans {
		spare -= len(plans[i].Proposals)
	}

	for i := range plans {
		trimInFlight(&plans[i], spare)
		spare -= len(plans[i].InFlight)
	}
}

// ResendsSilent reports whether the selection resends the messages behind a halt. That cancels no purchase, so it needs
// no bound.
func (sel Selection) ResendsSilent(t pgstore.Task) bool {
	return sel.Action == Resend && t.HaltsByLimit()
}

// releasesSilent reports whether an action releases a reservation behind a halt. Such an approval is about the buyers, and
// not about their evidence, which the daemon's own resends keep changing. The fence decides whether an order came first.
func (p Plan) releasesSilent(action Action) bool {
	return action == Release && remedyOf(p.Task).beyondLimit
}

// restoreAnswered gives the release that was shown back to the silent reservations that have been answered since, so that
// they do not void the approval of the others.
func (p Plan) restoreAnswered() {
	if !p.releasesSilent(cmp.Or(p.Selection.Action, Release)) {
		return
	}

	answers := []reservation.OrderState{reservation.OrderExists, reservation.OrderRejected, reservation.OrderFenced}
	for i, one := range p.Proposals {
		if one.Action == None && slices.Contains(answers, one.Expected.Orders) {
			p.Proposals[i].Action = Release
			p.Proposals[i].Does = describeDeclined(Release)
			p.Proposals[i].Why = texts.Text{}
		}
	}
}

// OrderedFirst counts the silent buyers who keep their purchase, because their order came before the approved release.
func (r Report) OrderedFirst() (n int) {
	for _, one := range r.Results {
		if r.Plan.releasesSilent(one.Action) && one.After.Orders == reservation.OrderExists && one.Outcome == Outdated {
			n++
		}
	}

	return n
}

// Finished counts the results that need no further approval.
func (r Report) Finished() int {
	counts := r.Counts()
	return counts[Applied] + counts[Already] + r.OrderedFirst()
}

// AwaitsOrders reports whether such a resend has succeeded. Its task stays open until the orders arrive.
func (r Report) AwaitsOrders() bool {
	counts := r.Counts()
	return r.Plan.Selection.ResendsSilent(r.Plan.Task) && counts[Applied] > 0 && counts[Applied]+counts[Already] == len(r.Plan.Proposals)
}

// cutoffMS is the latest send that an approval of this release covers. A later resend gives the buyer a new chance, and voids
// the approval. It is the time of the evidence, or of the last send if the node's clock has gone back.
func (s subject) cutoffMS() int64 { return max(s.nowMS, s.Reservation.LastAttemptMS()) }

// exempt records that the results' releases do not count toward max_release, and returns the results. If that fails,
// it marks them all as failed and returns nil.
func (a *Approver) exempt(ctx context.Context, w *work, results []*Result) []*Result {
	approvals := pgstore.Approvals{}
	for _, r := range results {
		approvals[r.ID] = w.subjects[r.ID].cutoffMS()
	}

	if err := a.postgres.Tasks.ApproveReleases(ctx, w.plan.Task.ID, approvals); err != nil {
		for _, r := range results {
			r.failed(err)
		}
		return nil
	}

	return results
}
