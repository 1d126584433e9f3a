package reconcile

import (
	"maps"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// explainLatePayments gives one piece of advice to all findings that late payments cause in sold-out buckets. Their checks and
// severities stay: the orders do lack their units.
func (c reconciliation) explainLatePayments() {
	byBucket := map[Scope]int64{}
	for _, f := range c.report.Findings {
		if c.isLatePayment(f) {
			byBucket[f.Scope]++
		}
	}

	soldOut := map[Scope]bool{}
	explained := map[Scope]bool{}
	for _, row := range c.report.Scopes {
		soldOut[row.Scope] = row.soldOut()
		explained[row.Scope] = row.Deviation != nil && *row.Deviation == -byBucket[row.Scope]
	}

	for i, f := range c.report.Findings {
		theirCount := f.Check == CheckCountDrift && explained[f.Scope]
		if !soldOut[f.Scope] || (!theirCount && !c.isLatePayment(f)) {
			continue
		}

		c.report.Findings[i].addEvidence(map[string]any{texts.EvidencePaidLate: true})
	}
}

// isLatePayment reports whether the finding is an order that was paid late and has no unit.
func (c reconciliation) isLatePayment(f Finding) bool {
	lacksUnit := f.Stands() && (f.Check == CheckLostReservation || f.Check == CheckDeficit)

	return lacksUnit && c.paidLate[reservation.Ref{Scope: f.Scope.Reservation(), ID: f.Subject}]
}

func (s ScopeReport) soldOut() bool {
	return s.Redis != nil && s.Redis.Available != nil && *s.Redis.Available == 0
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
	entry := texts.Kind(texts.KindOfFinding(f.Check, f.Evidence.Postgres), texts.About{Scope: f.Scope.Reservation().Tag()})
	if f.Evidence.Postgres[texts.EvidenceCovered] != nil {
		entry = texts.CoveredPayments()
	}

	return texts.Sentences(entry.Steps...).EN
}
