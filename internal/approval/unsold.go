package approval

import (
	"context"
	"fmt"
	"strconv"

	"github.com/seckill/reconciler/internal/returns"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// unsoldUnits is the one difference behind a task about the cancelled orders of a sold-out sale: their number.
func (a *Approver) unsoldUnits(ctx context.Context, scope reservation.Scope) ([]reconcile.Acceptance, error) {
	registered, err := a.Postgres.Scope(ctx, scope)
	if err != nil {
		return nil, err
	}
	v := scope.VersionID()
	units, err := returns.Unsold(ctx, a.Redis, a.Postgres, map[reservation.VersionID]int64{v: registered.Buckets})
	if err != nil || units[v] == 0 {
		return nil, err
	}
	return []reconcile.Acceptance{{
		Check: reconcile.CheckCancelledHoldsStock, Scope: scope, Subject: scope.Tag(), Facts: strconv.Itoa(units[v]),
		Message: fmt.Sprintf("units that cancelled orders hold: %d", units[v]),
	}}, nil
}
