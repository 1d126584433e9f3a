package returns

import (
	"cmp"
	"context"
	"slices"

	"github.com/seckill/reconciler/compensator"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// withinBudget returns the members that max_return allows. If there are more, it opens the task that halts the scope.
func (s *sweep) withinBudget(ctx context.Context, v *version, scope reservation.Scope, members []reservation.Member) ([]reservation.Member, error) {
	limit := compensator.MaxRelease(s.policy.MaxReturn)
	use, err := s.Postgres.ReturnUse(ctx, scope, limit.Window, idsOf(members))
	stock := s.Redis.Snapshots(ctx, []reservation.Scope{scope})[0]
	switch err = cmp.Or(err, stock.Err); {
	case err != nil:
		return nil, err
	case use.Halted:
		s.wait(ReasonMaxReturn, "", members...)
		return nil, nil
	case !stock.Configured() || stock.Initial != stock.Available+stock.Reserved: // spares the audit trail an entry in every pass
		s.wait(ReasonRefused, lua.ReturnInvariant.String(), members...)
		return nil, nil
	case v.proven && s.policy.MaxReturn == config.Default().Returns.MaxReturn:
		// The limit guards against a view that calls paid orders cancelled. The shop's counter has ruled that out.
		return members, nil
	}
	// A unit that was noted and is due again is still reserved.
	left := limit.Allows(stock.Reserved, use.Noted-int64(len(use.Again))) - use.Noted
	var allowed, beyond []reservation.Member
	for _, m := range members {
		switch {
		case slices.Contains(use.Again, m.ID): // counted already, before a crash or a failover
			allowed = append(allowed, m)
		case left > 0:
			left, allowed = left-1, append(allowed, m)
		default:
			beyond = append(beyond, m)
		}
	}
	s.wait(ReasonMaxReturn, "", beyond...)
	if len(beyond) == 0 || !s.act {
		return allowed, nil
	}
	return allowed, s.Postgres.ReportTasks(ctx, []reservation.TaskReport{{
		Kind: reservation.TaskReturnStorm, Scope: scope.Tag(), Cause: string(ReasonMaxReturn), Count: len(beyond), Sample: idsOf(beyond),
	}})
}
