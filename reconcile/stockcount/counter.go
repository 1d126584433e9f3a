package stockcount

import (
	"cmp"
	"context"
	"fmt"

	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reservation"
)

// Counter counts scopes. It remembers nothing, and only [Counter.PlaceOrders] writes.
type Counter struct {
	Registry  Registry
	Stocks    Stocks
	Orders    Orders
	Members   Members   // nil: hashes alone tell the versions of orders that name none
	Authority Authority // nil: not asked

	Batch int  // members or orders in one page; 0 means [DefaultBatch]
	Tries int  // counts of a scope in motion; 0 means 4
	Sold  bool // also read the shop's counter of sold units
}

// DefaultBatch is the size of a page unless another is set.
const DefaultBatch = 1000

const defaultTries = 4

func (c *Counter) batch() int { return cmp.Or(max(c.Batch, 0), DefaultBatch) }
func (c *Counter) tries() int { return cmp.Or(max(c.Tries, 0), defaultTries) }

// ReadAuthority fails the scopes that must not be compared with this PostgreSQL. It returns false if that is
// all of the SKUs.
func (c *Counter) ReadAuthority(ctx context.Context, skus ...*SKUReading) bool {
	var scopes []*ScopeReading
	for _, k := range skus {
		scopes = append(scopes, k.Scopes...)
	}
	if c.Authority == nil || len(scopes) == 0 {
		return true
	}
	unknown, err := c.Authority.Decides(ctx, names(scopes))
	if err != nil {
		FailAll(scopes, SourcePostgres, err)
		for _, k := range skus {
			k.FailUnregistered(SourcePostgres, err)
		}
		return false
	}
	for i, err := range unknown {
		if err != nil {
			scopes[i].Fail(SourceRedis, err.Error())
		}
	}
	return true
}

// Deviations is part of [transfer.Drift]. No unit may leave a bucket whose orders need it, so each donor is
// counted right before. A reconciliation's number will not do: a repair or a failover may have changed it since.
// It makes one round, and of a range it returns the value nearest to zero.
func (c *Counter) Deviations(ctx context.Context, scopes []reservation.Scope) []transfer.Deviation {
	deviations := make([]transfer.Deviation, len(scopes))
	for i, scope := range scopes {
		s, err := c.CountScope(ctx, scope)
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

// CountScope counts one scope.
func (c *Counter) CountScope(ctx context.Context, scope reservation.Scope) (*ScopeReading, error) {
	skus, err := c.Registry.SKUs(ctx, scope.ActivityID, scope.SKUID)
	if err != nil {
		return nil, err
	}
	for _, sku := range skus {
		k := NewReading(sku)
		for _, v := range sku.Versions {
			for _, b := range v.Buckets {
				if sku.Scope(v, b) == scope {
					k.Add(&ScopeReading{Scope: scope, Version: v, Bucket: b})
				}
			}
		}
		if len(k.Scopes) == 0 {
			continue
		}
		if c.ReadAuthority(ctx, k) {
			c.Count(ctx, Ask{SKU: k, Scopes: k.Scopes})
		}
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
