package reconcile

import (
	"context"
	"fmt"

	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// Counter counts single scopes for transfers. No unit may leave a bucket whose orders need it, so each donor is
// counted right before. A comparison's number will not do: a repair or a failover may have changed it since.
//
// A Counter only reads, and remembers nothing. Its fields are those of [Reconciler].
type Counter struct {
	Registry  Registry
	Stocks    Stocks
	Orders    Orders
	Members   Members
	Authority Authority
}

// Deviations is [Counter.Deviations] over the Reconciler's sources.
func (r *Reconciler) Deviations(ctx context.Context, scopes []reservation.Scope) []transfer.Deviation {
	return Counter{r.Registry, r.Stocks, r.Orders, r.Members, r.Authority}.Deviations(ctx, scopes)
}

// Deviations returns how many more units each scope has reserved than its reservations and orders hold. Of a
// range it returns the value nearest to zero. It makes only one round: the transfer planner asks again in its
// next pass.
func (c Counter) Deviations(ctx context.Context, scopes []reservation.Scope) []transfer.Deviation {
	reader := &reader{
		Registry: c.Registry, Stocks: c.Stocks, Orders: c.Orders, Members: c.Members, Authority: c.Authority,
		needs: needs{orders: true}, batch: defaultBatch, tries: defaultTries,
	}
	deviations := make([]transfer.Deviation, len(scopes))
	for i, scope := range scopes {
		s, err := reader.countScope(ctx, scope)
		if err != nil {
			deviations[i].Err = err
			continue
		}
		// Each surplus unit covers one order of an unknown version.
		surplus := max(s.Deviation(), 0)
		deviations[i] = transfer.Deviation{Units: s.Deviation(), KeepBack: max(s.Unplaced.Orders-surplus, 0)}
	}
	return deviations
}

func (r *reader) countScope(ctx context.Context, scope reservation.Scope) (*scopeReading, error) {
	skus, err := r.Registry.SKUs(ctx, scope.ActivityID, scope.SKUID)
	if err != nil {
		return nil, err
	}
	for _, sku := range skus {
		k := &skuReading{SKU: sku, ByName: map[reservation.Scope]*scopeReading{}}
		for _, v := range sku.Versions {
			for _, b := range v.Buckets {
				if sku.Scope(v, b) == scope {
					s := &scopeReading{Scope: scope, Version: v, Bucket: b, Full: true}
					k.Scopes, k.ByName[scope] = append(k.Scopes, s), s
				}
			}
		}
		if len(k.Scopes) == 0 {
			continue
		}
		r.read(ctx, k, false)
		switch s := k.Scopes[0]; {
		case s.Failed():
			return nil, fmt.Errorf("read %s: %s", s.Failures[0].Source, s.Failures[0].Reason)
		case !s.Counted:
			return nil, fmt.Errorf("scope %s could not be counted", scope)
		default:
			return s, nil
		}
	}
	return nil, fmt.Errorf("scope %s is not registered", scope)
}
