package reselling

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/rules/condition"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// updateTasks opens returns_waiting for versions whose counter needs an operator or has long been unsteady, and for
// scopes in which Redis refuses a return. It resolves the task where that is over.
func (s *sweep) updateTasks(ctx context.Context) error {
	mismatches := s.mismatches()
	s.trackMismatches(mismatches)
	firing, causes := s.refusals(), map[string]Reason{}
	for _, u := range mismatches {
		tag := u.version.Scope(0).Tag()
		causes[tag] = u.reason
		if s.needsTask(u) {
			firing = append(firing, reservation.TaskReport{
				Kind: reservation.TaskReturnsWaiting, Scope: tag, Cause: string(u.reason), Count: max(u.waiting, 1), Sample: s.sampleOf(ctx, u),
			})
		}
	}
	maps.DeleteFunc(s.caughtUpAt, func(_ reservation.VersionID, at time.Time) bool { return time.Since(at) >= catchUpRemembered })
	reported, err := s.evaluation.Report(ctx, pgstore.Findings{
		Firing: firing,
		Covers: func(t pgstore.Task) bool {
			pending := string(causes[t.Scope]) == t.Cause || s.stillRefused(t)
			scope, _ := reservation.ParseTag(t.Scope) // A task without a bucket falls to the shared pass.
			return s.out.Err == nil && !pending && s.handles(scope)
		},
		Reason: "returns no longer wait for this",
		Actor:  s.actor,
	})
	for _, t := range reported.Resolved {
		s.noteCatchUp(t)
	}
	return err
}

// sampleOf returns the numbers that a task shows. For a shortage it asks Redis, and has none if that fails.
func (s *sweep) sampleOf(ctx context.Context, u unbooked) []string {
	if u.selling == nil {
		return []string{u.detail}
	}

	var offered int64
	for _, stock := range s.redis.Snapshots(ctx, u.selling) {
		if stock.Err != nil || !stock.Configured() {
			return nil
		}
		offered += stock.Available + stock.Expiry // undecided reservations will need a unit too
	}

	return []string{texts.FreeStock(u.free, offered)}
}

// changingPatience is how long beyond the grace a large difference may keep changing. Late restocks soon end, while regular
// orders on the same row never let it stand still.
const changingPatience = time.Minute

func (s *sweep) needsTask(u unbooked) bool {
	since := s.mismatched[u.version].ActiveAt
	if time.Since(since) >= s.settings().Fencer.EscalateAfter {
		return true
	}

	keepsChanging := u.large && time.Since(since) >= s.policy.Grace+changingPatience

	return (u.needsOperator || keepsChanging) && !s.mayCatchUp(u, since)
}

// trackMismatches records when each mismatch began. The rule has no delay, because that depends on the mismatch's reason.
func (s *sweep) trackMismatches(mismatches []unbooked) {
	values, others := map[reservation.VersionID]condition.Value{}, condition.False
	for _, u := range mismatches {
		values[u.version] = condition.True
	}
	if s.out.Err != nil { // a version that could not be read may still mismatch
		others = condition.Unknown
	}
	s.mismatched = s.mismatched.Next(condition.Rule{}, time.Now(), values, others)
	s.checkedAll = s.checkedAll || s.out.Err == nil
}

const (
	catchUpPatience   = 90 * time.Second
	catchUpRemembered = time.Hour
)

// mayCatchUp reports whether a high counter gets time to come down, because its last task ended by itself. A shop that
// restocks late would otherwise get a short-lived task for each batch of cancellations.
func (s *sweep) mayCatchUp(u unbooked, since time.Time) bool {
	_, caughtUp := s.caughtUpAt[u.version]
	return caughtUp && u.reason.mayBeLateRestock() && u.waiting > 0 && time.Since(since) < catchUpPatience
}

func (r Reason) mayBeLateRestock() bool { return r == ReasonSoldAbove || r == ReasonShopHasFewer }

func (s *sweep) noteCatchUp(over pgstore.Task) {
	scope, err := reservation.ParseTag(over.Scope)
	if err != nil || !Reason(over.Cause).mayBeLateRestock() {
		return
	}
	if s.caughtUpAt == nil {
		s.caughtUpAt = map[reservation.VersionID]time.Time{}
	}
	s.caughtUpAt[scope.VersionID()] = time.Now()
}

// mismatches lists each version once whose counter is not as booked, or whose write-off needs an operator, with the orders that
// wait for it.
func (s *sweep) mismatches() []unbooked {
	all := slices.Clone(s.unbooked)
	for _, w := range s.out.Waiting {
		forWriteOff := w.Reason == ReasonOffersTooMany && s.writeOffNeedsOperator[w.Scope.VersionID()]
		if !forWriteOff && !slices.Contains([]Reason{ReasonSoldBelow, ReasonSoldAbove, ReasonShopHasFewer, ReasonNoStockRow}, w.Reason) {
			continue
		}

		at := slices.IndexFunc(all, func(u unbooked) bool { return u.version == w.Scope.VersionID() })
		if at < 0 {
			at = len(all)
			all = append(all, unbooked{version: w.Scope.VersionID(), obstacle: obstacle{w.Reason, w.Detail}, needsOperator: forWriteOff})
		}
		all[at].waiting += len(w.IDs)
	}

	// A shortage that the daemon keeps up with needs no operator, however long it grows.
	return slices.DeleteFunc(all, func(u unbooked) bool { return s.followed[u.version] })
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
