package console

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/health/status"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/report/figures"
	"github.com/seckill/reconciler/reservation"
)

// orderCounts are the orders of each version, as far as they were counted.
type orderCounts = map[reservation.VersionID]figures.Orders

// reconciledOrders returns the counts of the last reconciliation. Without them, a page says that its numbers are Redis's.
func (c *Console) reconciledOrders(ctx context.Context, scopes []pgstore.RegisteredScope, last compared) orderCounts {
	ctx, cancel := c.withPatience(ctx)
	defer cancel()
	orders, err := figures.Reconciled(ctx, c.Daemon.Postgres, scopes, last.Run, last.results)
	if err != nil {
		c.Log.DebugContext(ctx, "the counted orders could not be read", "error", err)
	}
	return orders
}

// The overview counts at most so many activities itself, with so many reserved units in all.
const (
	maxRecountedActivities = 5
	maxRecountedUnits      = 10_000
)

// recount updates the counts of activities whose orders change without a trace in Redis: by cancellations while they are on
// sale, and by orders that are not marked, as in observe mode.
func (c *Console) recount(ctx context.Context, from status.Sources, orders orderCounts) {
	ctx, cancel := context.WithTimeout(ctx, c.Patience/3) // the page is useful without it
	defer cancel()

	for _, scopes := range activitiesToRecount(from) {
		counted, err := c.timelines.Orders(ctx, c.Daemon.SaleReports().Postgres, c.Daemon.Redis, scopes)
		if err != nil {
			c.Log.DebugContext(ctx, "the orders could not be counted", "activity", scopes[0].Scope.ActivityID, "error", err)
			return
		}

		for id, count := range counted {
			if count.CountedAt.After(orders[id].CountedAt) {
				orders[id] = count
			}
		}
	}
}

// activitiesToRecount prefers those with undecided reservations.
func activitiesToRecount(from status.Sources) (chosen [][]pgstore.RegisteredScope) {
	reserved := map[string]int64{}
	undecided := map[string]int64{}
	onSale := map[string]bool{}

	for i, live := range from.Snapshots {
		bucket := from.Scopes[i]
		id := bucket.Scope.ActivityID
		reserved[id] += live.Reserved
		undecided[id] += live.Expiry
		onSale[id] = onSale[id] || (live.Reserved > 0 && bucket.State != reservation.ScopeClosed && time.Now().Before(bucket.EndsAt))
	}

	activities := pgstore.SplitScopes(from.Scopes, func(s reservation.Scope) string { return s.ActivityID })
	slices.SortStableFunc(activities, func(a, b []pgstore.RegisteredScope) int {
		return cmp.Compare(undecided[b[0].Scope.ActivityID], undecided[a[0].Scope.ActivityID])
	})

	var units int64

	for _, scopes := range activities {
		id := scopes[0].Scope.ActivityID
		if (undecided[id] > 0 || onSale[id]) && units+reserved[id] <= maxRecountedUnits && len(chosen) < maxRecountedActivities {
			units += reserved[id]
			chosen = append(chosen, scopes)
		}
	}

	return chosen
}

// countOrders counts the orders of one SKU's versions. Without a count, a page says that its numbers are Redis's.
func (c *Console) countOrders(ctx context.Context, scopes []pgstore.RegisteredScope) orderCounts {
	ctx, cancel := c.withPatience(ctx)
	defer cancel()

	orders, err := c.timelines.Orders(ctx, c.Daemon.SaleReports().Postgres, c.Daemon.Redis, scopes)
	if err != nil {
		c.Log.DebugContext(ctx, "the orders could not be counted", "activity", scopes[0].Scope.ActivityID, "error", err)
	}

	return orders
}

// readFigures reads those of every version in from.Scopes.
func (c *Console) readFigures(ctx context.Context, from status.Sources, orders orderCounts) figures.Table {
	ctx, cancel := c.withPatience(ctx)
	defer cancel()
	store := from.Postgres
	if from.PostgresErr != nil {
		store = nil
	}
	table, err := figures.Read(ctx, store, figures.Sources{Scopes: from.Scopes, Snapshots: from.Snapshots, Orders: orders})
	if err != nil {
		c.Log.DebugContext(ctx, "the figures are incomplete", "error", err)
	}

	return table
}

func (v *versionRow) setFigures(table figures.Table) {
	v.Figures = table.Version(v.VersionID)
	v.Last = table.Last(v.VersionID)

	if v.CountedAt.IsZero() {
		v.Uncounted = v.Retired
	}
}

// Rolled reports whether a roll has moved the version's unsold units on.
func (v *versionRow) Rolled() bool { return v.Last.Version > v.Version }

// Figure writes one of the row's figures that need Redis.
func (v *versionRow) Figure(n figures.Count) string {
	return v.lacking(v.Unread+v.Uncounted, v.OrderFigure(n))
}

// OrderFigure writes a figure that comes from the orders alone, and so is whole even if buckets are unreadable.
func (*versionRow) OrderFigure(n figures.Count) string {
	if n == figures.Unknown {
		return dash
	}
	return number(int64(n))
}

// JustCounted reports whether the orders were counted for this very page, so that their age needs no mention.
func (v *versionRow) JustCounted() bool { return time.Since(v.CountedAt) < 3*time.Second }

// TellsPaid reports whether the order view tells which orders are paid.
func (v *versionRow) TellsPaid() bool { return v.Units.Paid != figures.Unknown }
