package reconcile

import (
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// No unit can enter a closed bucket. Once it is sold out, an order that is paid late never gets a reservation again. That is
// no drift if the unit comes from elsewhere. These notes say from where.
const (
	coveredByRoll = "a later version provides the units of orders that were paid after the roll"
	coveredByRow  = "a later round has replaced this version, and the stock row covers its late payments, provided that each has deducted its unit"
	beyondQuota   = "late payments exceed the quota, and the stock table has their goods"
)

// excuseRepaidOrders excuses the late payments of rolled versions, whose units a later version provides.
func (c reconciliation) excuseRepaidOrders() {
	excused := c.excuseLatePayments(coveredByRoll, func(s Scope) bool { return c.report.repaid[s] })
	if len(excused) > 0 {
		c.report.finish(time.Now())
	}
}

// excuseBeyondQuota excuses the oversales that the shop has the goods for, that late payments explain in full, and that no buyer
// can enlarge. Those payments still get the next free units.
func (r *Reconciler) excuseBeyondQuota(ctx context.Context, c reconciliation) {
	paidLate := map[reservation.VersionID]int64{}
	_, late := c.lateFindings()
	for _, query := range late {
		paidLate[query.Scope.VersionID()]++
	}

	sells := map[reservation.VersionID]bool{}
	for _, row := range c.report.Scopes {
		if !row.soldOut() && !c.report.closed[row.Scope] {
			sells[row.Reservation().VersionID()] = true
		}
	}

	covered := map[reservation.VersionID]bool{}
	for i := range c.report.Findings {
		f := &c.report.Findings[i]
		version := f.Scope.Reservation().VersionID()
		if f.covered != nil && !sells[version] && r.explainsExcess(ctx, version, *f.covered, paidLate[version]) {
			covered[version] = true
			f.cause = texts.CauseBeyondQuota
			f.addEvidence(map[string]any{texts.EvidenceQuota: f.covered.quota, texts.EvidenceQuotaNeeded: f.covered.quota + f.covered.orders})
			f.excuse(beyondQuota)
		}
	}

	if len(covered) > 0 {
		c.excuseLatePayments(beyondQuota, func(s Scope) bool { return covered[s.Reservation().VersionID()] })
		c.report.finish(time.Now())
	}
}

// explainsExcess reports whether so many late payments without a unit account for a covered excess. They were found after the
// orders were counted, and a cancellation or an addition may have served some in between. So it counts again before it says no.
func (r *Reconciler) explainsExcess(ctx context.Context, v reservation.VersionID, counted coveredExcess, paidLate int64) bool {
	if counted.orders <= paidLate+counted.paidAfterRolls {
		return true
	}

	chains, err := r.counter().Chains(ctx, []reservation.VersionID{v})
	if err != nil || chains[v] == nil {
		return false
	}

	now := chains[v]

	return now.Room() >= 0 || (now.CoversExcess() && -now.Room() <= paidLate+now.PaidAfterRolls())
}

// excuseReplacedRounds excuses the late payments of replaced rounds, whose units the shop's row provides.
func (r *Reconciler) excuseReplacedRounds(ctx context.Context, c reconciliation) {
	rounds, err := r.counter().Rounds(ctx, c.versionsLackingUnits())
	if err != nil || len(rounds) == 0 {
		return // the findings stand
	}

	soldOut := map[Scope]bool{}
	for _, row := range c.report.Scopes {
		soldOut[row.Scope] = row.soldOut()
	}

	coveredRound := func(s Scope) ledger.Chain { return rounds[s.Reservation().VersionID()].Covering(s.Version) }
	excused := c.excuseLatePayments(coveredByRow, func(s Scope) bool { return soldOut[s] && coveredRound(s) != nil })

	for i := range c.report.Findings {
		f := &c.report.Findings[i]
		if f.Check == CheckOversold && onlyPaidLate(*f, coveredRound(f.Scope), excused) {
			f.excuse(coveredByRow)
		}
	}

	c.report.finish(time.Now())
}

// versionsLackingUnits lists those that are oversold, or have a late payment without a unit.
func (c reconciliation) versionsLackingUnits() (versions []reservation.VersionID) {
	_, late := c.lateFindings()
	for _, query := range late {
		versions = append(versions, query.Scope.VersionID())
	}

	for _, f := range c.report.Findings {
		if f.Check == CheckOversold && f.Severity.Drift() {
			versions = append(versions, f.Scope.Reservation().VersionID())
		}
	}

	return slices.Compact(versions)
}

// onlyPaidLate reports whether late payments account for a round's whole oversale. With 7 orders for 5 units, that takes two.
func onlyPaidLate(oversale Finding, round ledger.Chain, excused map[reservation.VersionID]int64) bool {
	if round == nil {
		return false
	}

	last := oversale.Scope.Reservation().VersionID()
	last.Version = round.Last().Number

	active, hasOrders := oversale.Evidence.Postgres["active"].(int64)
	units, hasUnits := oversale.Evidence.Postgres["allocated"].(int64)

	return hasOrders && hasUnits && active-units <= excused[last]+round.PaidAfterRolls()
}

// excuseLatePayments excuses those of the covered buckets, and each count that they explain. It returns their number by version.
func (c reconciliation) excuseLatePayments(note string, covered func(Scope) bool) map[reservation.VersionID]int64 {
	byBucket := map[Scope]int64{}
	byVersion := map[reservation.VersionID]int64{}

	findings, _ := c.lateFindings()
	for _, f := range findings {
		if covered(f.Scope) {
			byBucket[f.Scope]++
			byVersion[f.Scope.Reservation().VersionID()]++
			f.excuse(note)
		}
	}

	explained := map[Scope]bool{}
	for _, row := range c.report.Scopes {
		if row.Deviation != nil && *row.Deviation < 0 {
			explained[row.Scope] = *row.Deviation+byBucket[row.Scope] >= 0
		}
	}

	for i, f := range c.report.Findings {
		if f.Check == CheckCountDrift && explained[f.Scope] {
			c.report.Findings[i].excuse(note)
		}
	}

	return byVersion
}

func (f *Finding) excuse(note string) {
	f.inProgress = f.Check != CheckOversold // [Report.explain] would count an oversale as one more waiting order
	f.Severity = SeverityInfo
	f.Message += "; " + note
	f.noTask = true

	f.addEvidence(map[string]any{texts.EvidenceCovered: true})
	if f.Stands() {
		f.Repair = Repair{Kind: RepairNone, State: RepairStateNone, Detail: f.ownAdvice()}
	}
}
