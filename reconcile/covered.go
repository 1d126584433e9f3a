package reconcile

import (
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// No unit can enter a closed bucket. Once it is sold out, an order that is paid late never gets a reservation again. That is
// no drift if the shop has its goods. These notes say so.
const (
	coveredByRow = "a later round has replaced this version, and the shop's stock covers its late payments, provided that each has deducted its unit"
	beyondQuota  = "late payments exceed the quota, and the stock table has their goods"
)

// excuseCovered excuses the late payments that the shop has the goods for, and the oversales that they explain in full. Those
// payments still get the next free units.
func (r *Reconciler) excuseCovered(ctx context.Context, c reconciliation) {
	rounds, err := r.counter().Rounds(ctx, c.versionsLackingUnits())
	if err != nil || len(rounds) == 0 {
		return // the findings stand
	}

	paidLate := map[reservation.VersionID]int64{}
	_, late := c.lateFindings()
	for _, query := range late {
		paidLate[query.Scope.VersionID()]++
	}

	for id, all := range rounds {
		round := all.Find(id.Version)
		// A rolled version's buckets still show the units that have moved on, so its late payments may have got those.
		explained := round.Rolled || round.Excess() <= paidLate[id]

		if round.Number == all.Current().Number {
			// An excess that is gone by now was served after the run had counted it.
			if explained && (all.Covers(id.Version) || round.Excess() == 0) {
				c.excuseBeyondQuota(id)
			}
		} else if all.Covers(id.Version) {
			c.excuseReplaced(id, explained)
		}
	}
	c.report.finish(time.Now())
}

// excuseBeyondQuota excuses a current version's oversale, unless buyers can still enlarge it.
func (c reconciliation) excuseBeyondQuota(id reservation.VersionID) {
	inVersion := func(s Scope) bool { return s.Reservation().VersionID() == id }
	sells := func(row ScopeReport) bool {
		return inVersion(row.Scope) && !row.soldOut() && !c.report.closed[row.Scope]
	}

	oversale := c.oversaleOf(id)
	if oversale == nil || slices.ContainsFunc(c.report.Scopes, sells) {
		return
	}

	counted := oversale.Evidence.Postgres
	oversale.cause = texts.CauseBeyondQuota
	oversale.addEvidence(map[string]any{texts.EvidenceQuota: counted["allocated"], texts.EvidenceQuotaNeeded: counted["active"]})
	oversale.excuse(beyondQuota)
	c.excuseLatePayments(beyondQuota, inVersion)
}

// excuseReplaced excuses the late payments of a replaced version's sold-out buckets, and its oversale if they explain it.
func (c reconciliation) excuseReplaced(id reservation.VersionID, explained bool) {
	soldOut := map[Scope]bool{}
	for _, row := range c.report.Scopes {
		if row.Reservation().VersionID() == id {
			soldOut[row.Scope] = row.soldOut()
		}
	}
	c.excuseLatePayments(coveredByRow, func(s Scope) bool { return soldOut[s] })

	if oversale := c.oversaleOf(id); oversale != nil && explained {
		oversale.excuse(coveredByRow)
	}
}

func (c reconciliation) oversaleOf(id reservation.VersionID) *Finding {
	for i, f := range c.report.Findings {
		if f.Check == CheckOversold && f.Scope.Reservation().VersionID() == id {
			return &c.report.Findings[i]
		}
	}
	return nil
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

// excuseLatePayments excuses those of the covered buckets, and each count that they explain.
func (c reconciliation) excuseLatePayments(note string, covered func(Scope) bool) {
	byBucket := map[Scope]int64{}

	findings, _ := c.lateFindings()
	for _, f := range findings {
		if covered(f.Scope) {
			byBucket[f.Scope]++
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
