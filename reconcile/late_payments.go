package reconcile

import (
	"maps"
	"slices"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// explainLatePayments gives one piece of advice to all findings that late payments cause in sold-out buckets. Their checks and
// severities stay: the orders do lack their units.
func (c reconciliation) explainLatePayments() {
	byBucket := map[Scope]int64{}
	byVersion := map[reservation.VersionID]int64{}
	for _, f := range c.report.Findings {
		if c.isLatePayment(f) {
			byBucket[f.Scope]++
			byVersion[f.Scope.Reservation().VersionID()]++
		}
	}

	soldOut := map[Scope]bool{}
	explained := map[Scope]bool{}
	for _, row := range c.report.Scopes {
		soldOut[row.Scope] = row.soldOut()
		explained[row.Scope] = row.Deviation != nil && *row.Deviation == -byBucket[row.Scope]
	}

	quotas := c.adviseHigherQuotas(byVersion)
	for i, f := range c.report.Findings {
		theirCount := f.Check == CheckCountDrift && explained[f.Scope]
		if !soldOut[f.Scope] || (!theirCount && !c.isLatePayment(f)) {
			continue
		}

		quota := quotas[f.Scope.Reservation().VersionID()]
		c.report.Findings[i].addEvidence(map[string]any{texts.EvidencePaidLate: true})
		c.report.Findings[i].addEvidence(quota)
		c.report.Findings[i].noTask = f.noTask || quota != nil
	}
}

// isLatePayment reports whether the finding is an order that was paid late and has no unit.
func (c reconciliation) isLatePayment(f Finding) bool {
	lacksUnit := f.Stands() && (f.Check == CheckLostReservation || f.Check == CheckDeficit)

	return lacksUnit && c.paidLate[Ref{Scope: f.Scope.Reservation(), ID: f.Subject}]
}

func (s ScopeReport) soldOut() bool {
	return s.Redis != nil && s.Redis.Available != nil && *s.Redis.Available == 0
}

// adviseHigherQuotas marks the oversales that the shop has the units for, that late payments explain in full, and that no
// buyer can enlarge. It returns their evidence.
func (c reconciliation) adviseHigherQuotas(paidLate map[reservation.VersionID]int64) map[reservation.VersionID]map[string]any {
	quotas := map[reservation.VersionID]map[string]any{}
	for i := range c.report.Findings {
		f := &c.report.Findings[i]
		version := f.Scope.Reservation().VersionID()
		sells := func(row ScopeReport) bool { return row.Reservation().VersionID() == version && !row.soldOut() }
		if f.raise == nil || f.raise.units > paidLate[version]+f.raise.paidAfterRolls || slices.ContainsFunc(c.report.Scopes, sells) {
			continue
		}

		quotas[version] = map[string]any{texts.EvidenceQuota: f.raise.quota, texts.EvidenceQuotaNeeded: f.raise.quota + f.raise.units}
		f.cause = texts.CauseBeyondQuota
		f.addEvidence(quotas[version])
	}

	return quotas
}

// addEvidence also updates the advice, which may depend on it.
func (f *Finding) addEvidence(postgres map[string]any) {
	advised := f.DetailIsAdvice()

	all := map[string]any{}
	maps.Copy(all, f.Evidence.Postgres)
	maps.Copy(all, postgres)
	f.Evidence.Postgres = all

	if advised {
		f.Repair.Detail = f.ownAdvice()
	}
}

func (f *Finding) ownAdvice() string {
	kind, about := texts.KindOfFinding(f.Check, f.Evidence.Postgres)
	about.Scope = f.Scope.Reservation().Tag()

	return texts.Sentences(texts.Kind(kind, about).Steps...).EN
}
