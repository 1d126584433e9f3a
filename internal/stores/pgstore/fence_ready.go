package pgstore

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5"
)

// FenceNotReadyError says why nothing may be released: the order trigger is not
// in place, or order_evidence cannot be trusted.
type FenceNotReadyError struct{ Problems []string }

func (e *FenceNotReadyError) Error() string {
	return "the order fence is not in place: " + strings.Join(e.Problems, "; ")
}

// FenceReady checks that every order table has the trigger and its back-fill, and that
// order_evidence reads no other table. It returns a [*FenceNotReadyError] or [ErrInRecovery].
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
		return &FenceNotReadyError{problems}
	}
	return nil
}

// ReplacedOrderTables describes the tables in which the shop may make orders that the view does not show.
func (s *Store) ReplacedOrderTables(ctx context.Context) ([]string, error) {
	return collect(ctx, s, "look for replaced order tables", pgx.RowTo[string], `SELECT seckill.replaced_order_tables()`)
}
