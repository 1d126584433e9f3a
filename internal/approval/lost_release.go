package approval

import (
	"context"
	"slices"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// A reservation in a task order_after_release can lose its hash. Its request result then looks like proof that it
// holds a unit, so no comparison restores it. An approval of the task does.

// lostFromSample adds the task's reservations that have no hash. The walk over released hashes misses them.
func (f *search) lostFromSample(ctx context.Context) error {
	page, err := f.approver.read(ctx, f.plan.Scope, sampledIDs(f.plan.Task))
	if err != nil {
		return err
	}
	page.Members = slices.DeleteFunc(page.Members, func(m reservation.Member) bool { return !m.Missing })
	return f.take(ctx, page)
}

// findLostReleases marks the subjects that were RELEASED when they lost their hash. The task alone does not prove
// that, since a failover may have undone the release. So released_total must also miss one.
func (a *Approver) findLostReleases(ctx context.Context, t pgstore.Task, scope reservation.Scope, subjects []subject) error {
	if !slices.ContainsFunc(subjects, func(s subject) bool { return s.Missing }) {
		return nil
	}
	account, err := a.Redis.AccountForReleases(ctx, scope, func(context.Context, []string) error { return nil })
	if err != nil {
		return err
	}
	for i, s := range subjects {
		subjects[i].wasReleased = slices.Contains(t.Sample, s.ID) && slices.Contains(account.Vanished, reservation.Vanished{ID: s.ID})
	}
	return nil
}

// refuseLostReleases keeps a recount from counting a unit that the task will take once more.
func (a *Approver) refuseLostReleases(ctx context.Context, scope reservation.Scope, report *reconcile.Report) error {
	guard := stores.RepairGuard{Store: a.Postgres, Witness: a.Redis}
	for _, f := range report.Findings {
		if f.Check != reconcile.CheckLostReservation || f.Evidence.Redis["unit_deducted"] != true {
			continue
		}
		switch waits, err := guard.AfterRelease(ctx, reservation.Ref{Scope: scope, ID: f.Subject}); {
		case err != nil:
			return err
		case waits:
			return notNow(texts.Say("approval.decide_first"))
		}
	}
	return nil
}
