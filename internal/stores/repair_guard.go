package stores

import (
	"context"
	"slices"

	"github.com/seckill/reconciler/internal/authority"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// RepairGuard tells repairs whether they may move stock.
type RepairGuard struct {
	*pgstore.Store
	Witness *redisstore.Store
}

// MayMoveStock checks the order fence and PostgreSQL's identity, and saves that identity in Redis.
// Call it after reading the claims that the move relies on. Errors: [*pgstore.FenceNotReadyError],
// [pgstore.ErrOtherServer], [pgstore.ErrPostgresChanged], [pgstore.ErrNoWitness].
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
	check, err := g.checkIdentity(ctx, pgstore.ScopeCheck{Scopes: scopes, Keep: true})
	if err != nil {
		return err
	}
	if check.Halted {
		return pgstore.ErrPostgresChanged
	}
	return nil
}

// Decides is part of [reconcile.Authority]. While the shop may make orders that the
// view does not show, no comparison is right: the error is a [*pgstore.FenceNotReadyError].
func (g RepairGuard) Decides(ctx context.Context, scopes []reservation.Scope) (unknown []error, err error) {
	notes, err := g.ReadNotes(ctx, g.Witness, scopes)
	if err != nil {
		return nil, err
	}
	if err := notes.Err(); err != nil {
		return nil, err
	}
	replaced, err := g.ReplacedOrderTables(ctx)
	if err != nil {
		return nil, err
	}
	if len(replaced) > 0 {
		return nil, &pgstore.FenceNotReadyError{Problems: replaced}
	}
	for _, r := range notes.Readings {
		unknown = append(unknown, r.Err)
	}
	return unknown, nil
}

// AfterRelease reports whether an unresolved task order_after_release names the
// reservation, or names more than its sample shows.
func (g RepairGuard) AfterRelease(ctx context.Context, ref reconcile.Ref) (bool, error) {
	tag := ref.Scope.Tag()
	tasks, err := g.Tasks(ctx, pgstore.TaskFilter{States: pgstore.Unresolved, Kinds: []string{reconcile.CheckOrderAfterRelease}, Scope: &tag})
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(tasks, func(t pgstore.Task) bool { return t.MayConcern(ref.ID) }), nil
}

var _ reconcile.ClaimCorrector = RepairGuard{}

// checkIdentity is the check before stock moves. It first fences the releases of scopes without a note again,
// so that they need no halt: a command has to work where no daemon has run yet.
func (g RepairGuard) checkIdentity(ctx context.Context, c pgstore.ScopeCheck) (pgstore.IdentityCheck, error) {
	notes, err := g.ReadNotes(ctx, g.Witness, c.Scopes)
	if err != nil {
		return pgstore.IdentityCheck{}, err
	}
	fences := authority.Fences{Claims: g.Store, Released: g.Witness}
	for i, note := range notes.Readings {
		if c.Keep && note.Text == "" && note.Released && notes.Err() == nil {
			if err := fences.RestoreAndReport(ctx, c.Scopes[i], g.Store); err != nil {
				return pgstore.IdentityCheck{}, err
			}
			notes.Readings[i].Released = false
		}
	}
	return g.CheckNotes(ctx, g.Witness, notes, c)
}
