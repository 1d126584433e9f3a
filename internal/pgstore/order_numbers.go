package pgstore

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reconcile"
)

var _ reconcile.ClaimCorrector = RepairGuard{}

// CorrectOrderNumbers is part of [reconcile.ClaimCorrector].
func (g RepairGuard) CorrectOrderNumbers(ctx context.Context, reservationIDs []string) ([]string, error) {
	const action = "correct the order numbers in claims"
	if err := g.MayChange(ctx); err != nil {
		return nil, fmt.Errorf("%s: %w", action, err)
	}
	return collect(ctx, g.Store, action, pgx.RowTo[string], `SELECT seckill.correct_order_numbers($1)`, reservationIDs)
}
