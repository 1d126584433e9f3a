package stores

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/seckill/reconciler/internal/pgauthority"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// snapshots reads some scopes. It does not wait again for those that have just failed to answer.
func (s *Scopes) snapshots(ctx context.Context, v *survey, positions []int, failed map[reservation.Scope]error) ([]reservation.Scope, []redisstore.Snapshot) {
	names, snapshots := make([]reservation.Scope, len(positions)), make([]redisstore.Snapshot, len(positions))
	for k, i := range positions {
		names[k] = v.registered[i].Scope
		snapshots[k].Err = failed[names[k]]
	}
	read := s.redis.Snapshots(ctx, slices.DeleteFunc(slices.Clone(names), func(n reservation.Scope) bool { return failed[n] != nil }))
	for k := range snapshots {
		if snapshots[k].Err == nil {
			snapshots[k], read = read[0], read[1:]
		}
		v.known[positions[k]].resting.Store(restingOf(v.registered[positions[k]], snapshots[k]))
	}
	return names, snapshots
}

// check reads some scopes and judges them.
func (s *Scopes) check(ctx context.Context, v *survey, positions []int, failed map[reservation.Scope]error) (worker.Workable, error) {
	names, snapshots := s.snapshots(ctx, v, positions, failed)
	return s.judge(ctx, v, positions, names, snapshots)
}

// judge checks PostgreSQL's identity against the scopes' authority records, and sorts them by condition.
// It succeeds even if Redis cannot save the identity: whatever moves stock checks again.
func (s *Scopes) judge(ctx context.Context, v *survey, positions []int, names []reservation.Scope, snapshots []redisstore.Snapshot) (worker.Workable, error) {
	_, err := s.guard.Check(ctx, Answering(names, snapshots))
	if errors.Is(err, pgauthority.ErrNoWitness) {
		s.log.Debug("cannot compare PostgreSQL's identity with the one saved in Redis", "error", err)
	} else if err != nil {
		s.last.Store(nil) // idle passes must fail too
		return worker.Workable{}, err
	}
	w := worker.Workable{Unanswered: map[reservation.Scope]error{}}
	lists := map[Condition]*[]reservation.Scope{
		ScopeWorkable: &w.Scopes, ScopeHeld: &w.Held, ScopeHeldMissing: &w.HeldMissing, ScopeAbandoned: &w.Abandoned, ScopeMissing: &w.Missing,
	}
	for k, snapshot := range snapshots {
		condition := ConditionOf(v.registered[positions[k]], snapshot)
		if list := lists[condition]; list != nil {
			*list = append(*list, names[k])
		}
		if snapshot.Err != nil && !redisstore.Damaged(snapshot.Err) {
			w.Unanswered[names[k]] = snapshot.Err
		}
		if err != nil || snapshot.Err != nil || condition == ScopeMissing {
			condition = troubled
		}
		v.known[positions[k]].condition.Store(int32(condition))
		v.known[positions[k]].settled.judge(v.registered[positions[k]], snapshot)
	}
	s.mark.advance(v)
	return w, nil
}

// Answering are the scopes whose nodes answered. Asking the others again would keep every worker waiting.
func Answering(scopes []reservation.Scope, snapshots []redisstore.Snapshot) []reservation.Scope {
	var answered []reservation.Scope
	for i, snapshot := range snapshots {
		if snapshot.Err == nil || lua.Classify(snapshot.Err) == lua.ClassData {
			answered = append(answered, scopes[i])
		}
	}
	return answered
}

// Workable checks every scope. CLOSED versions stay workable until their retention ends.
func (s *Scopes) Workable(ctx context.Context) (worker.Workable, error) {
	v, err := s.survey(ctx)
	if err != nil {
		return worker.Workable{}, err
	}
	return s.check(ctx, v, v.pick(func(int) bool { return true }), nil)
}

// Due is part of [worker.Scopes].
func (s *Scopes) Due(ctx context.Context, index reservation.Index) (worker.Workable, error) {
	v, err := s.survey(ctx)
	if err != nil {
		return worker.Workable{}, err
	}

	occupied := s.redis.Occupied(ctx, index, v.unsettled())
	if index == reservation.ReservationExpiry {
		s.sawUndecided.Store(len(occupied) > 0)
	}

	due := s.redis.Due(ctx, index, occupied)
	w, err := s.checkDue(ctx, v, due)
	w.Scopes = slices.DeleteFunc(w.Scopes, func(scope reservation.Scope) bool { // those that only needed the check
		_, isDue := due[scope]
		// Its first release would keep those of all others waiting, until the job refence has been there.
		held := index == reservation.ReservationExpiry && s.guard.AwaitsFencing(scope)
		return held || !isDue && w.Unanswered[scope] == nil
	})
	return w, err
}

// checkDue checks the due scopes, and those that need it. At a start these are all, so the workers then take turns:
// the first one does it for the others.
func (s *Scopes) checkDue(ctx context.Context, v *survey, due map[reservation.Scope]error) (worker.Workable, error) {
	if len(v.pick(func(i int) bool { return v.condition(i) == unseen })) > patrolSize {
		if err := s.checkingAll.Acquire(ctx, 1); err != nil {
			return worker.Workable{}, err
		}
		defer s.checkingAll.Release(1)
	}
	positions := v.pick(func(i int) bool {
		_, isDue := due[v.registered[i].Scope]
		return isDue || v.needsCheck(i)
	})
	if len(positions) == 0 {
		return worker.Workable{}, nil
	}
	return s.check(ctx, v, positions, due)
}

// Registered returns the registered scopes, without reading them again if none has changed. Some may be over.
// The caller must not change the slice.
func (s *Scopes) Registered(ctx context.Context) ([]pgstore.RegisteredScope, error) {
	v, err := s.survey(ctx)
	if err != nil {
		return nil, err
	}
	return v.registered, nil
}

// AllEnded reports whether every sale of the last survey has ended. It reads nothing, and is false before the first survey.
func (s *Scopes) AllEnded() bool {
	last := s.last.Load()
	now := time.Now()

	return last != nil && !slices.ContainsFunc(last.registered, func(r pgstore.RegisteredScope) bool { return !r.EndedBy(now) })
}

// Work hardly ever appears in a sale that ended this long ago and has nothing undecided: it takes a failover or a repair.
const settledAfter = time.Hour

// settled tells whether passes may leave a scope to the patrol.
type settled struct {
	is atomic.Bool
	// The units that were ever reserved, when it first seemed so. If they grow, the shop's own tool has extended
	// the sale without the registry.
	purchases atomic.Pointer[int64]
}

func (s *settled) judge(r pgstore.RegisteredScope, snapshot redisstore.Snapshot) {
	is := snapshot.Err == nil && snapshot.Pending == 0 && snapshot.Expiry == 0 && snapshot.TimeMS >= r.EndsAt.Add(settledAfter).UnixMilli()
	if is {
		purchases := snapshot.Purchases()
		is = s.purchases.CompareAndSwap(nil, &purchases) || *s.purchases.Load() == purchases
	}
	s.is.Store(is)
}

// unsettled are the scopes in which passes look for work.
func (v *survey) unsettled() (scopes []reservation.Scope) {
	for i, r := range v.registered {
		if !v.known[i].settled.is.Load() {
			scopes = append(scopes, r.Scope)
		}
	}
	return scopes
}

// UnsettledActivities lists the activities in which passes look for work.
func (s *Scopes) UnsettledActivities(ctx context.Context) ([]string, error) {
	v, err := s.survey(ctx)
	if err != nil {
		return nil, err
	}

	return v.unsettledActivities(), nil
}

// SurveyedActivities is [Scopes.UnsettledActivities] as of the last survey. It asks PostgreSQL only if it has none.
func (s *Scopes) SurveyedActivities(ctx context.Context) ([]string, error) {
	if last := s.last.Load(); last != nil && len(last.registered) > 0 {
		return last.unsettledActivities(), nil
	}

	return s.UnsettledActivities(ctx)
}

func (v *survey) unsettledActivities() (ids []string) {
	for _, scope := range v.unsettled() {
		ids = append(ids, scope.ActivityID)
	}

	return slices.Compact(ids)
}

// patrolSize is how many idle scopes one patrol checks.
const patrolSize = 100

// patrol checks PostgreSQL's identity, the scopes that need it, and the next few of the others. This is how the
// loss of an idle scope is noticed: its indexes look as empty as before. So is new work in a settled one.
func (s *Scopes) patrol(ctx context.Context) error {
	v, err := s.survey(ctx)
	if err != nil {
		return err
	}
	turns := max(1, (len(v.registered)+patrolSize-1)/patrolSize)
	turn := int(s.patrols.Add(1)) % turns
	w, err := s.checkSparingly(ctx, v, v.pick(func(i int) bool { return i%turns == turn || v.needsCheck(i) }))
	if err == nil && len(w.Missing) > 0 && turns > 1 { // a Redis rarely loses just one
		_, err = s.Workable(ctx)
	}
	return err
}

// Undecided is [Scopes.Workable] without the scopes that have no undecided reservation. A scope that awaits its first
// fencing counts as held.
func (s *Scopes) Undecided(ctx context.Context) (worker.Workable, error) {
	v, err := s.survey(ctx)
	if err != nil {
		return worker.Workable{}, err
	}
	return s.checkUndecided(ctx, v, s.redis.WithMembers(ctx, reservation.ReservationExpiry, v.unsettled()))
}

// SawUndecided reports whether the workers' last poll has found an undecided reservation. It asks no server.
func (s *Scopes) SawUndecided() bool { return s.sawUndecided.Load() }

// Occupied lists the scopes that may have undecided reservations, without checking them. It goes by the registry as the
// workers have last read it. A scope that did not answer maps to its error.
func (s *Scopes) Occupied(ctx context.Context) (_ map[reservation.Scope]error, err error) {
	v := s.last.Load()
	if v == nil {
		if v, err = s.survey(ctx); err != nil {
			return nil, err
		}
	}

	return s.redis.Occupied(ctx, reservation.ReservationExpiry, v.unsettled()), nil
}

// Check is [Scopes.Undecided] for the given scopes, which may repeat.
func (s *Scopes) Check(ctx context.Context, scopes []reservation.Scope) (worker.Workable, error) {
	v, err := s.survey(ctx)
	if err != nil {
		return worker.Workable{}, err
	}

	wanted := map[reservation.Scope]error{}
	for _, scope := range scopes {
		wanted[scope] = nil
	}

	return s.checkUndecided(ctx, v, wanted)
}

// CheckAuthority is [Scopes.Check] for changes that move no stock, and that a consumer may make without any check. If all
// the scopes were workable at their last check, it only verifies PostgreSQL, which takes Redis a fraction of the time.
func (s *Scopes) CheckAuthority(ctx context.Context, scopes []reservation.Scope) (worker.Workable, error) {
	v, err := s.survey(ctx)
	if err != nil {
		return worker.Workable{}, err
	}

	doubted := map[reservation.Scope]bool{}
	for _, scope := range scopes {
		doubted[scope] = true
	}

	var sound []reservation.Scope

	for i := range v.registered {
		if scope := v.registered[i].Scope; doubted[scope] && v.condition(i) == ScopeWorkable {
			sound = append(sound, scope)
			delete(doubted, scope)
		}
	}

	if len(doubted) == 0 {
		if _, err := s.guard.Check(ctx, sound); err == nil {
			return worker.Workable{Scopes: slices.DeleteFunc(sound, s.guard.AwaitsFencing)}, nil
		}
	}

	return s.Check(ctx, scopes) // it also remembers what is wrong
}

func (s *Scopes) checkUndecided(ctx context.Context, v *survey, undecided map[reservation.Scope]error) (worker.Workable, error) {
	if len(undecided) == 0 {
		return worker.Workable{}, nil
	}
	w, err := s.check(ctx, v, v.pick(func(i int) bool {
		_, has := undecided[v.registered[i].Scope]
		return has
	}), undecided)
	w.Scopes = slices.DeleteFunc(w.Scopes, func(scope reservation.Scope) bool {
		awaits := s.guard.AwaitsFencing(scope)
		if awaits {
			w.Held = append(w.Held, scope)
		}
		return awaits
	})
	return w, err
}
