package console

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/seckill/reconciler/internal/report/inspect"
	"github.com/seckill/reconciler/internal/stock/sales"
	"github.com/seckill/reconciler/internal/stores/pgstore"
)

// Looking for the units of rolled versions counts orders, and open pages refresh. So a slow reading is reused.
const (
	rolledUnitsSlow      = 250 * time.Millisecond
	rolledUnitsReusedFor = 30 * time.Second
	rolledUnitsTimeout   = time.Minute
)

// rolledUnitsCache shares one reading among all pages. Its zero value is ready to use.
type rolledUnitsCache struct {
	reading singleflight.Group
	slow    atomic.Pointer[rolledUnitsReading]
}

type rolledUnitsReading struct {
	units   inspect.RolledUnits
	endedAt time.Time
}

// get runs one reading at a time. If ctx ends first, the reading goes on for later pages.
func (c *rolledUnitsCache) get(ctx context.Context, read func(context.Context) inspect.RolledUnits) inspect.RolledUnits {
	if last := c.slow.Load(); last != nil && time.Since(last.endedAt) < rolledUnitsReusedFor {
		return last.units
	}

	done := c.reading.DoChan("", func() (any, error) {
		detached, cancel := context.WithTimeout(context.WithoutCancel(ctx), rolledUnitsTimeout)
		defer cancel()

		began := time.Now()
		units := read(detached)
		if time.Since(began) > rolledUnitsSlow {
			c.slow.Store(&rolledUnitsReading{units, time.Now()})
		}

		return units, nil
	})

	select {
	case result := <-done:
		units, _ := result.Val.(inspect.RolledUnits)
		return units
	case <-ctx.Done():
		return inspect.RolledUnits{Err: fmt.Errorf("the orders are still being counted: %w", context.Cause(ctx))}
	}
}

// forget makes the next page show the effect of a stock adjustment.
func (c *rolledUnitsCache) forget() { c.slow.Store(nil) }

// rolledUnits reads nothing for a page without a rolled version or a later round.
func (c *Console) rolledUnits(ctx context.Context, from inspect.Sources) inspect.RolledUnits {
	anyRolled := slices.ContainsFunc(from.Scopes, func(s pgstore.RegisteredScope) bool { return s.Moved })
	if (!anyRolled && !inspect.HasLaterRound(from.Scopes)) || from.Postgres == nil || from.PostgresErr != nil {
		return inspect.RolledUnits{}
	}

	ctx, cancel := c.withPatience(ctx)
	defer cancel()

	return c.rolled.get(ctx, func(ctx context.Context) inspect.RolledUnits { return readAllRolledUnits(ctx, from) })
}

// readAllRolledUnits replaces the page's scopes with all live ones, because other pages share the result.
func readAllRolledUnits(ctx context.Context, from inspect.Sources) inspect.RolledUnits {
	scopes, err := from.Postgres.Registry.Scopes(ctx, pgstore.ScopeFilter{Live: true})
	if err != nil {
		return inspect.RolledUnits{Err: err}
	}

	from.Scopes = nil
	for _, sku := range pgstore.StocksOf(scopes) {
		if inspect.HasLaterRound(sku.Scopes) {
			from.Scopes = append(from.Scopes, sku.Scopes...)
		}
	}
	from.Snapshots = from.Redis.Snapshots(ctx, pgstore.ScopesOf(from.Scopes))

	return inspect.ReadRolledUnits(ctx, from)
}

// refuseUnready keeps a page from carrying units that need a count. The command accepts those, since `status` asks for it.
func (c *Console) refuseUnready(ctx context.Context, request sales.Adjustment) error {
	leftovers, err := c.Daemon.Postgres.Leftovers(ctx)
	if err != nil {
		return err
	}

	for _, l := range leftovers {
		if l.To == request.Key && l.From.Version == *request.From && request.Units <= inspect.Leftover(l).Ready() {
			return nil
		}
	}

	// A form that is sent twice has moved the units itself.
	request.DryRun = true
	if planned, err := c.manager().Adjustment(ctx, request); planned.Repeated {
		return err
	}

	return pgstore.ErrNotReady
}
