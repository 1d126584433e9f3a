package reconcile

import (
	"cmp"
	"context"
	"slices"

	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// findStillCounted decides which lost orders get their record back without a unit. A failover loses a reservation
// together with its deduction, and an eviction only the reservation. Nothing of the order tells the two apart, so
// restores take no more units than the bucket's count lacks.
//
// In doubt an order takes a unit. Either mistake shows in the next count, and this one does not oversell.
func (p *repairer) findStillCounted(ctx context.Context, items []*item) {
	findings := map[Scope][]*Finding{}
	for i, f := range p.report.Findings {
		findings[f.Scope] = append(findings[f.Scope], &p.report.Findings[i])
	}
	seen := map[reservation.Scope]bool{}
	for _, i := range items {
		scope := i.query.Scope
		if seen[scope] || !traceless(*i.finding) {
			continue
		}
		seen[scope] = true
		// The count comes first, so that an order which gets its unit meanwhile makes it too cautious, not too bold.
		count, err := p.counter.CountScope(ctx, scope)
		if err != nil {
			continue
		}
		lost, masking := p.lostIn(scope, findings[i.finding.Scope])
		// A corrupt counter cannot vouch for more units than the bucket has. No recount could correct the result.
		overstated := max(count.Stock.Reserved-count.Stock.Initial, 0)
		lacking := -count.Lo + count.Unplaced.Orders + masking + overstated
		if lacking >= int64(len(lost)) {
			continue
		}
		for place, ref := range p.inOrderOfNeed(ctx, lost) {
			p.stillCounted[ref] = int64(place) >= lacking
		}
	}
}

// traceless reports whether the finding is an active order of which Redis shows no sign that its unit is deducted.
func traceless(f Finding) bool { return f.Check == CheckLostReservation && f.LacksUnit() }

// lostIn lists all traceless orders of a scope, also those beyond this run's limit of repairs. masking counts the other
// findings that may each stand for a reserved unit which the count does not see, and so hide a unit that is lacking.
func (p *repairer) lostIn(scope reservation.Scope, findings []*Finding) (lost []stockcount.MemberQuery, masking int64) {
	for _, f := range findings {
		_, active := f.Evidence.UnitDeducted()
		switch traits := taskkind.Of(f.Check); {
		case f.Subject == scope.Tag() || !f.Severity.Drift() || !f.Stands():
		case traceless(*f):
			lost = append(lost, p.queries[keyOf(*f)])
		case f.Check == CheckLostReservation && active, f.LacksUnit(), traits.ExplainsNoDrift, traits.Turn == taskkind.StatusTurn:
		default:
			masking++
		}
	}
	return lost, masking
}

// inOrderOfNeed returns those that are still lost: first the orders whose unit was returned, then the others by id, so
// that every run picks the same.
func (p *repairer) inOrderOfNeed(ctx context.Context, lost []stockcount.MemberQuery) []reservation.Ref {
	slices.SortFunc(lost, func(a, b stockcount.MemberQuery) int { return cmp.Compare(a.ID, b.ID) })
	var returned, others []reservation.Ref
	for page := range slices.Chunk(lost, p.batch) {
		for k, v := range p.members.read(ctx, page) {
			switch result, _ := reservation.ParseRequestResult(v.state.Request); {
			case v.err != nil || !v.state.Missing || !v.evidence.Active:
			case result.ReservationID == page[k].ID && !result.Accepts(page[k].ID):
				returned = append(returned, page[k].Ref)
			default:
				others = append(others, page[k].Ref)
			}
		}
	}
	return append(returned, others...)
}
