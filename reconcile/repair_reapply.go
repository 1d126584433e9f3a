package reconcile

import (
	"context"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

func reapplierOf(m Mender) worker.Reapplier {
	reapplier, _ := m.(worker.Reapplier)
	return reapplier
}

// lostChange reports whether Redis may have lost a change that a [worker.Reapplier] can repeat. Such a finding is still a
// manual one, so that it opens a task unless it is repaired.
func lostChange(f Finding) bool {
	return f.Check == CheckStateRegressed || f.Check == CheckTimesChanged && f.cause == reservation.CauseRescheduleUndone
}

// planReapply returns the lost changes that may be reapplied.
func (p *repairer) planReapply(ctx context.Context) (planned []*item) {
	var lost []*item
	for i, f := range p.report.Findings {
		if lostChange(f) {
			lost = append(lost, &item{finding: &p.report.Findings[i]})
		}
	}
	if p.reapplier == nil || len(lost) == 0 {
		return nil
	}
	for i, objection := range p.reapplier.MayReapply(ctx, metaFindings(lost), p.report.StartedAt) {
		if objection != nil {
			lost[i].finding.skip(oneLine(objection.Error()))
			continue
		}
		planned = append(planned, lost[i])
	}
	return planned
}

func (p *repairer) reapply(ctx context.Context, items []*item) {
	for _, i := range items {
		i.finding.Repair.Before = i.finding.Evidence.Redis
	}
	p.audited(ctx, items, func(ctx context.Context) {
		for i, err := range p.reapplier.Reapply(ctx, metaFindings(items), p.report.StartedAt) {
			f := items[i].finding
			if err != nil {
				f.failed(err.Error())
				continue
			}
			f.Repair.After = f.Evidence.Postgres
			f.done("reapplied from the registry")
		}
	})
}

func metaFindings(items []*item) []worker.MetaFinding {
	findings := make([]worker.MetaFinding, len(items))
	for i, it := range items {
		findings[i] = worker.MetaFinding{Scope: it.finding.Scope.Reservation(), OfTimes: it.finding.Check == CheckTimesChanged}
	}
	return findings
}
