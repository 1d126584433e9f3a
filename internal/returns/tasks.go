package returns

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// updateTasks opens returns_waiting for versions that have long waited for the shop's counter, and for scopes
// in which Redis refuses a return. It resolves the task where that is over.
func (s *sweep) updateTasks(ctx context.Context) error {
	since, causes := map[reservation.VersionID]time.Time{}, map[string]Reason{}
	if s.out.Err != nil { // what could not be read may still wait
		maps.Copy(since, s.mismatchSince)
	}
	reports := s.refusals()
	for _, w := range s.out.Waiting {
		if !slices.Contains([]Reason{ReasonSoldBelow, ReasonSoldAbove, ReasonNoStockRow}, w.Reason) {
			continue
		}
		v := w.Scope.VersionID()
		tag := v.Scope(0).Tag()
		since[v], causes[tag] = cmp.Or(s.mismatchSince[v], time.Now()), w.Reason
		if time.Since(since[v]) >= s.Settings().Fencer.EscalateAfter {
			reports = append(reports, reservation.TaskReport{
				Kind: reservation.TaskReturnsWaiting, Scope: tag, Cause: string(w.Reason), Count: len(w.IDs), Sample: []string{w.Detail},
			})
		}
	}
	s.mismatchSince = since
	if err := s.Postgres.ReportTasks(ctx, reports); err != nil || s.out.Err != nil {
		return err
	}
	open, err := s.Postgres.Tasks(ctx, pgstore.TaskFilter{States: pgstore.Unresolved, Kinds: []string{reservation.TaskReturnsWaiting}})
	if err != nil {
		return err
	}
	var over []int64
	for _, t := range open {
		if string(causes[t.Scope]) != t.Cause && !s.stillRefused(t) {
			over = append(over, t.ID)
		}
	}
	_, err = s.Postgres.ResolveOver(ctx, over, s.began, s.Actor, "returns no longer wait for this")
	return err
}

// refusals are reported at once, because damaged data does not mend itself.
func (s *sweep) refusals() (reports []reservation.TaskReport) {
	for _, w := range s.out.Waiting {
		if w.Reason == ReasonRefused {
			reports = append(reports, reservation.TaskReport{
				Kind: reservation.TaskReturnsWaiting, Scope: w.Scope.Tag(), Cause: string(w.Reason), Count: len(w.IDs), Sample: w.IDs,
			})
		}
	}
	return reports
}

// stillRefused reports whether a refused reservation of the task still waits. Any reason counts: during a grace or
// a halt, Redis is not asked.
func (s *sweep) stillRefused(t pgstore.Task) bool {
	sampled := func(id string) bool { return slices.Contains(t.Sample, id) }
	return t.Cause == string(ReasonRefused) && slices.ContainsFunc(s.out.Waiting, func(w Wait) bool {
		return w.Scope.Tag() == t.Scope && slices.ContainsFunc(w.IDs, sampled)
	})
}
