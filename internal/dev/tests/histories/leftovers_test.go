package histories

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/health/status"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/sales"
)

const finishTheRoll = "finish the roll: `"

// statusSummary reads that of `status`. The command itself would ask the real RocketMQ.
func (w *world) statusSummary(ctx context.Context, d *daemon.Daemon) status.Summary {
	scopes, _, err := d.Monitor.LiveScopes(ctx)
	w.must(err)

	from := status.Sources{
		Postgres: d.Postgres, Redis: d.Redis, Allocator: d.Services.Allocator, Config: w.settings, Mode: d.Mode(ctx),
		Scopes: scopes, Snapshots: d.Redis.SnapshotsWithin(ctx, pgstore.ScopesOf(scopes), forever),
	}
	from.Replaced = status.ReadReplacedRounds(ctx, from)
	w.must(from.Replaced.Err)

	return status.ReadSummary(ctx, from)
}

func noticesOf(h status.Summary) (notices []string) {
	for _, notice := range h.AllNotices {
		notices = append(notices, notice.EN)
	}

	return notices
}

// offerLeftovers puts the units of earlier versions' cancelled orders on sale. It also reports the notices about a roll.
func (w *world) offerLeftovers(s step) string {
	return w.inDaemon(operatorName, s, func(ctx context.Context, d *daemon.Daemon) (any, error) {
		h := w.statusSummary(ctx, d)
		followed := slices.DeleteFunc(noticesOf(h), func(notice string) bool { return !strings.Contains(notice, finishTheRoll) })

		// Totals that are moved to a version which a roll has yet to open would sell nothing.
		if len(h.Leftovers) > 0 && slices.ContainsFunc(h.Todo, func(p status.Problem) bool { return p.Kind() == "roll_unfinished" }) {
			return append(followed, finishTheRoll), nil
		}

		for _, leftover := range h.Leftovers {
			units, changes := w.planLeftover(leftover)
			if units == 0 && changes[leftover.To.Version] == 0 {
				continue
			}

			followed = append(followed, fmt.Sprintf("changes the totals by %v, and adds %d units for %+v", changes, units, leftover))

			err := w.offerLeftover(ctx, d, leftover, units, changes)
			if err != nil {
				return followed, err
			}
		}

		return followed, nil
	})
}

// offerLeftover changes the totals, and runs the command. It undoes the former if the latter is refused.
func (w *world) offerLeftover(ctx context.Context, d *daemon.Daemon, l status.Leftover, units int64, changes map[int64]int64) error {
	skuID := l.To.SKUID
	if units == 0 {
		w.changeTotals(skuID, changes, +1)
		return nil
	}

	reference, err := d.Postgres.HasReferenceStock(ctx)
	if err != nil {
		return err
	}
	if reference { // the command raises that total
		changes[l.To.Version] -= units
	}

	if w.has("orders", "versionless") { // these units are no delivery
		w.exec(`ALTER TABLE seckill.scope DISABLE TRIGGER follow`)
		defer w.exec(`ALTER TABLE seckill.scope ENABLE TRIGGER follow`)
	}

	goods := w.goods()
	w.changeTotals(skuID, changes, +1)

	done, err := manager(d).Adjustment(ctx, sales.Adjustment{
		Key: l.To, Units: units, Actor: operatorName, Reason: fmt.Sprintf("earlier-round-v%d-%d", l.To.Version, l.Added+1), TotalRaised: !l.HasRow,
	})
	if done.Units == 0 || done.Repeated {
		w.changeTotals(skuID, changes, -1)
	} else {
		w.ledger.offeredAgain += done.Units
		w.addedAgain[skuID] += done.Units
	}

	if invented := w.goods() - goods; invented != 0 && err == nil {
		w.breaks = append(w.breaks, fmt.Sprintf("notices: adding a leftover changes the shop's goods: by %d: %+v", invented, l))
	}

	return err
}

// planLeftover is an operator who reads the figures in `status`, remembers which additions were deliveries, and looks at the
// shop's rows. It returns how many units to add, and by how much each version's total must change so that the current row
// has them. A shortage in that row is made up first.
func (w *world) planLeftover(l status.Leftover) (units int64, changes map[int64]int64) {
	addedAgain := min(w.addedAgain[l.To.SKUID], l.Added)
	wanted := max(l.Cancelled-addedAgain, 0)
	changes = map[int64]int64{}
	surplus := l.Surplus

	rows := column[struct{ Version, Free int64 }](w, `
		SELECT (activity_version, greatest(total - greatest(sold, (SELECT count(*) FROM shop.orders AS o
			WHERE (o.sku_id, o.activity_version) = (s.sku_id, s.activity_version) AND status <> 'CANCELLED')), 0)::bigint)
		FROM shop.stock AS s WHERE sku_id = $1 ORDER BY activity_version`, l.To.SKUID)

	for _, row := range rows {
		switch {
		case row.Version < l.To.Version && !w.hasOneRow():
			lacking := max(wanted-surplus, 0)
			moved := min(lacking, row.Free)

			changes[row.Version] -= moved
			changes[l.To.Version] += moved
			surplus += moved
		case row.Version == l.To.Version && w.hasOneRow() && !l.HasRow:
			surplus = row.Free - (&census{world: w}).availableIn(row.Version)
		}
	}

	room := max(surplus, 0)

	return min(wanted, room), changes
}

func (w *world) changeTotals(skuID string, changes map[int64]int64, sign int64) {
	for version, by := range changes {
		if sign*by > 0 { // a roll that moves no units leaves the new version without a row
			w.exec(`INSERT INTO shop.stock SELECT activity_id, sku_id, $2, 0 FROM shop.stock WHERE sku_id = $1 ON CONFLICT DO NOTHING`, skuID, version)
		}

		w.exec(`UPDATE shop.stock SET total = total + $3 WHERE sku_id = $1 AND activity_version = $2`, skuID, version, sign*by)
	}
}

// goods adds up the totals of all rows.
func (w *world) goods() int64 {
	return column[int64](w, `SELECT sum(total)::bigint FROM shop.stock`)[0]
}
