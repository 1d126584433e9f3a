package pgstore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// ErrPostgresChanged means that claims may be lost. No stock moves until they are made again.
var ErrPostgresChanged = errors.New("PostgreSQL was replaced or went back in time, and its lost claims have not been fenced again: wait for the daemon, or run `reconciler run --once`")

// RepairGuard tells repairs whether they may move stock.
type RepairGuard struct {
	*Store
	Witness ScopeWitness
}

// MayMoveStock checks the order fence and PostgreSQL's identity, and saves that identity in Redis.
// Call it after reading the claims that the move relies on. Errors: [*FenceNotReadyError],
// [ErrOtherServer], [ErrPostgresChanged], [ErrNoWitness].
func (g RepairGuard) MayMoveStock(ctx context.Context) error {
	scopes, err := g.LiveScopes(ctx)
	if err != nil {
		return err
	}
	return g.MayMoveStockIn(ctx, scopes)
}

// MayMoveStockIn is [RepairGuard.MayMoveStock] for some scopes.
func (g RepairGuard) MayMoveStockIn(ctx context.Context, scopes []reservation.Scope) error {
	if err := g.FenceReady(ctx); err != nil {
		return err
	}
	check, err := g.CheckScopes(ctx, g.Witness, ScopeCheck{Scopes: scopes, Keep: true, Refence: true})
	if err != nil {
		return err
	}
	if check.Halted {
		return ErrPostgresChanged
	}
	return nil
}

// Decides is part of [reconcile.Authority]. While the shop may make orders that the
// view does not show, no comparison is right: the error is a [*FenceNotReadyError].
func (g RepairGuard) Decides(ctx context.Context, scopes []reservation.Scope) (unknown []error, err error) {
	st, err := g.Standing(ctx, g.Witness, scopes)
	if err != nil {
		return nil, err
	}
	if err := st.Err(); err != nil {
		return nil, err
	}
	replaced, err := collect(ctx, g.Store, "look for replaced order tables", pgx.RowTo[string], `SELECT seckill.replaced_order_tables()`)
	if err != nil {
		return nil, err
	}
	if len(replaced) > 0 {
		return nil, &FenceNotReadyError{replaced}
	}
	for _, r := range st.Readings {
		unknown = append(unknown, r.Err)
	}
	return unknown, nil
}

// Refence claims RELEASED reservations as FENCED again, which counts as no
// release.
func (g RepairGuard) Refence(ctx context.Context, requests []reservation.FenceRequest) ([]reservation.FenceResult, error) {
	return g.Fence(ctx, ReasonRefence, requests)
}

// AfterRelease reports whether an unresolved task order_after_release names the
// reservation, or names more than its sample shows.
func (g RepairGuard) AfterRelease(ctx context.Context, ref reconcile.Ref) (bool, error) {
	tag := ref.Scope.Tag()
	tasks, err := g.Tasks(ctx, TaskFilter{States: Unresolved, Kinds: []string{reconcile.CheckOrderAfterRelease}, Scope: &tag})
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(tasks, func(t Task) bool {
		return slices.Contains(t.Sample, ref.ID) || t.Count > int64(len(t.Sample))
	}), nil
}

var _ reconcile.ClaimCorrector = RepairGuard{}

// CorrectOrderNumbers is part of [reconcile.ClaimCorrector].
func (g RepairGuard) CorrectOrderNumbers(ctx context.Context, reservationIDs []string) ([]string, error) {
	const action = "correct the order numbers in claims"
	if err := g.MayChange(ctx); err != nil {
		return nil, fmt.Errorf("%s: %w", action, err)
	}
	return collect(ctx, g.Store, action, pgx.RowTo[string], `SELECT seckill.correct_order_numbers($1)`, reservationIDs)
}
