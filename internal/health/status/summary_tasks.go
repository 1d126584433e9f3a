package status

import (
	"cmp"
	"math"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// SaleTask is an open task that affects a sale's buyers or stock.
type SaleTask struct {
	ID    int64
	Title texts.Text
	Risk  taskkind.Risk
}

// Level is bad unless the task merely keeps units unsold.
func (t SaleTask) Level() string {
	if t.Risk == taskkind.StockHeld {
		return Warn
	}
	return Bad
}

// worstTasks returns the task of the highest risk for each sale that has one.
func (f *facts) worstTasks() map[reservation.VersionID]*SaleTask {
	worst := map[reservation.VersionID]*SaleTask{}
	for _, t := range inTurn(f.tasks) {
		entry := texts.Outline(t.Kind, t.About())
		if entry.Risk == taskkind.NoRisk || !t.ReportsFault() {
			continue
		}
		for _, id := range salesOf(t) {
			if worst[id] == nil || entry.Risk.Rank() < worst[id].Risk.Rank() {
				worst[id] = &SaleTask{t.ID, entry.Title, entry.Risk}
			}
		}
	}
	return worst
}

func salesOf(t pgstore.Task) (ids []reservation.VersionID) {
	for _, tag := range append([]string{t.Scope}, t.Scopes...) {
		if scope, err := reservation.ParseTag(tag); err == nil {
			ids = append(ids, scope.VersionID())
		}
	}
	return ids
}

// phase says why a version has no buyers now.
type phase struct{ upcoming, rolled bool }

func (f *facts) phases() map[reservation.VersionID]phase {
	phases := map[reservation.VersionID]phase{}
	for i, s := range f.Scopes {
		phases[s.Scope.VersionID()] = phase{upcoming: !f.bucket(i).Started(), rolled: s.Rolled}
	}

	return phases
}

// fitToPhase corrects the catalogue, which describes a task of a version on sale.
func fitToPhase(p *Problem, version phase) {
	switch {
	case version.rolled && p.kind == reconcile.CheckOffersTooMany:
		p.Step = texts.Say("roll.excess_after", "activity", p.version.ActivityID)
		p.Command = "reconciler task list"
		p.advice.kind = ""
		p.rank = max(p.rank, rankTask) // after the new version's task
	case version.upcoming && p.cause == reconcile.CauseNoStockRow:
		p.risk = taskkind.NoRisk
		p.Step = texts.Sentences(sentence(p.Title), p.withStep().Step) // the line about risks does not name the SKU then
		p.advice.kind = ""
	}
}

// fitToEndedHalt skips the repair of an order trigger that works again. Only an operator closes its task.
func (f *facts) fitToEndedHalt(p *Problem) {
	if p.kind != reservation.TaskFenceNotReady || f.fenceErr != nil || f.postgresDown {
		return
	}

	steps := texts.Kind(p.kind, p.advice.about).Steps
	p.Title = texts.Say("problem.fence_is_back")
	p.Step = steps[len(steps)-1]
}

// haltedByLimit is the set of sales that the release limit has halted.
func (f *facts) haltedByLimit() map[reservation.VersionID]bool {
	halted := map[reservation.VersionID]bool{}
	for _, t := range f.tasks {
		if scope, err := reservation.ParseTag(t.Scope); err == nil && t.HaltsByLimit() && !t.Past && f.covers(scope.VersionID()) {
			halted[scope.VersionID()] = true
		}
	}
	return halted
}

func heldByLimit(w worker.Wait) bool {
	return w.Cause == worker.WaitHalted && w.Why == pgstore.CauseMaxRelease
}

// currentWaits drops the waits behind a halt that was lifted after they were measured. A halted sale's buyers lose
// nothing at their expiry, so a moving backlog of resent messages is no new incident.
func (f *facts) currentWaits() (waits []worker.Wait) {
	halted := f.haltedByLimit()
	halted[reservation.VersionID{}] = len(halted) > 0 // the sum of the sales beyond those stored
	for _, w := range cmp.Or(f.seen.Waits, &worker.Waits{}).Waits {
		if halted[w.Sale] {
			w.Left = math.MaxInt64
		} else if heldByLimit(w) {
			continue
		}
		waits = append(waits, w)
	}
	return waits
}

// withHalts makes the line bad for as long as the release limit halts a sale. Its buyers are counted a moment after the
// task opens, and a level that followed the count would notify twice.
func (f *facts) withHalts(line Line) Line {
	halted := len(f.haltedByLimit())
	if halted == 0 {
		return line
	}
	return line.withProblem(texts.Say("selling.halted", "n", halted), "/?show=trouble#sales", "reconciler task list --kind "+reservation.TaskReleaseStorm)
}
