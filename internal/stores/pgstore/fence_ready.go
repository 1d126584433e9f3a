package pgstore

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/authority"
)

// FenceReady checks that every order table has the trigger and its back-fill, and that
// order_evidence reads no other table. It returns a [*authority.FenceNotReadyError] or [ErrInRecovery].
func (s *Store) FenceReady(ctx context.Context) error {
	const action = "check the order fence"
	if err := mustBePrimary(ctx, s.pool); err != nil {
		return failed(action, err)
	}
	problems, err := collect(ctx, s, action, pgx.RowTo[string], `SELECT problem FROM seckill.fence_problems() AS problem`)
	if err != nil {
		return err
	}
	if len(problems) > 0 {
		return &authority.FenceNotReadyError{Problems: problems}
	}
	return nil
}

// ReplacedOrderTables describes the tables in which the shop may make orders that the view does not show.
func (s *Store) ReplacedOrderTables(ctx context.Context) ([]string, error) {
	return collect(ctx, s, "look for replaced order tables", pgx.RowTo[string], `SELECT seckill.replaced_order_tables()`)
}
