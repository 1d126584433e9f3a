package reconcile

import (
	"context"

	"github.com/seckill/reconciler/reservation"
)

// Authority knows whether the PostgreSQL at hand is the one that decides
// (protocol §1). The orders of any other prove nothing, even where the numbers agree.
type Authority interface {
	// Decides fails if PostgreSQL is another one, may not show all orders, or cannot be
	// asked. unknown has an entry for each scope: why Redis could not say, or nil.
	Decides(ctx context.Context, scopes []reservation.Scope) (unknown []error, err error)
}

// ScopedGuard is a [Guard] that can answer for some scopes alone, so that one
// which cannot be reached holds up no other.
type ScopedGuard interface {
	MayMoveStockIn(ctx context.Context, scopes []reservation.Scope) error
}

// readAuthority fails the scopes that cannot be compared with this PostgreSQL,
// and says whether anything of the SKU can.
func (r *reader) readAuthority(ctx context.Context, k *skuReading) bool {
	if r.authority == nil || len(k.scopes) == 0 {
		return true
	}
	unknown, err := r.authority.Decides(ctx, names(k.scopes))
	if err != nil {
		failAll(k.scopes, SourcePostgres, err)
		k.failStrays(SourcePostgres, err)
		return false
	}
	for i, err := range unknown {
		if err != nil {
			k.scopes[i].fail(SourceRedis, err.Error())
		}
	}
	return true
}

// mayMoveStock asks the guard about the scopes of the items.
func (p *repairer) mayMoveStock(ctx context.Context, items []*item) error {
	scoped, ok := p.guard.(ScopedGuard)
	if !ok {
		return p.guard.MayMoveStock(ctx)
	}
	var scopes []reservation.Scope
	seen := map[reservation.Scope]bool{}
	for _, i := range items {
		if scope := i.query.Scope; !seen[scope] {
			seen[scope], scopes = true, append(scopes, scope)
		}
	}
	return scoped.MayMoveStockIn(ctx, scopes)
}
