package stores

import (
	"context"
	"slices"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/reservation"
)

// Undecided is [Scopes.Workable] without the scopes that have no undecided reservation. A scope that awaits its first
// fencing counts as held.
func (s *Scopes) Undecided(ctx context.Context) (pass.Workable, error) {
	v, err := s.survey(ctx)
	if err != nil {
		return pass.Workable{}, err
	}
	undecided := s.redis.WithMembers(ctx, reservation.ReservationExpiry, v.unsettled())
	if len(undecided) == 0 {
		return pass.Workable{}, nil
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
