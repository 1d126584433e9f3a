package reconcile

import (
	"context"
	"errors"

	"github.com/seckill/reconciler/internal/counting"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// Counter counts single scopes for transfers. It only reads, and remembers nothing. Its fields are those of
// [Reconciler].
//
// Deprecated: use [Reconciler.Run], whose report has the deviation of each scope.
type Counter struct {
	Registry  Registry
	Stocks    Stocks
	Orders    Orders
	Members   Members
	Authority Authority
}

// Deviations returns how many more units each scope has reserved than its reservations and orders hold. Of a
// range it returns the value nearest to zero. It makes only one round: the transfer planner asks again in its
// next pass.
func (c Counter) Deviations(ctx context.Context, scopes []reservation.Scope) []transfer.Deviation {
	counter := counting.Counter{Registry: c.Registry, Stocks: c.Stocks, Orders: c.Orders, Members: c.Members, Authority: c.Authority}
	return counter.Deviations(ctx, scopes)
}

func (r *Reconciler) counter() *counting.Counter {
	return &counting.Counter{Registry: r.Registry, Stocks: r.Stocks, Orders: r.Orders, Members: r.Members, Authority: r.Authority}
}

// Deviations is [Counter.Deviations] over the Reconciler's sources.
//
// Deprecated: use [Reconciler.Run], whose report has the deviation of each scope.
func (r *Reconciler) Deviations(ctx context.Context, scopes []reservation.Scope) []transfer.Deviation {
	return Counter{r.Registry, r.Stocks, r.Orders, r.Members, r.Authority}.Deviations(ctx, scopes)
}

// PlaceOrders writes the version into the claims of orders that name none, where it can be proved. It then
// survives the loss of their reservations.
func (r *Reconciler) PlaceOrders(ctx context.Context, placer Placer, activityID, skuID string) error {
	return r.counter().PlaceOrders(ctx, placer, activityID, skuID)
}

// PlaceOrdersOf is [Reconciler.PlaceOrders] for the SKUs in which a run had to ask Redis
// for the versions of orders.
func (r *Reconciler) PlaceOrdersOf(ctx context.Context, placer Placer, report *Report) error {
	var errs []error
	for sku := range report.versionless {
		errs = append(errs, r.PlaceOrders(ctx, placer, sku.activityID, sku.skuID))
	}
	return errors.Join(errs...)
}
