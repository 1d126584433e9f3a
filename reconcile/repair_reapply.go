package reconcile

import (
	"context"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// Reapplier repeats a pause, close or reschedule that Redis has lost. Both methods return
// one error or nil per finding. began is the start of the run, whose findings say nothing about a later change.
type Reapplier interface {
	MayReapply(ctx context.Context, findings []MetaFinding, began time.Time) []error
	Reapply(ctx context.Context, findings []MetaFinding, began time.Time) []error
}

// MetaFinding says that Redis and the registry disagree on a bucket's state, or on the times of its version.
type MetaFinding struct {
	Scope   reservation.Scope
	OfTimes bool
}

// lostChange reports whether Redis may have lost a change that a [Reapplier] can repeat. Such a finding is still a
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

func metaFindings(items []*item) []MetaFinding {
	findings := make([]MetaFinding, len(items))
	for i, it := range items {
		findings[i] = MetaFinding{Scope: it.finding.Scope.Reservation(), OfTimes: it.finding.Check == CheckTimesChanged}
	}
	return findings
}
