package pgstore

import (
	"context"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// recordedLayout is the [ledger.Layout] of the roll from the version a.
const recordedLayout = `CASE WHEN a.moved_at IS NULL THEN '' WHEN (` + referenceStock + `) THEN '` + string(ledger.ReferenceLayout) + `'
	ELSE coalesce(a.stock_layout, '') END`

// ClosingRows reads the stock rows of versions that a roll has closed: see [ledger.RollReadings].
func (s *Store) ClosingRows(ctx context.Context, versions []reservation.VersionID) (map[reservation.VersionID]*ledger.Row, error) {
	counters, err := s.WatchedCounters(ctx, versions)
	maps.DeleteFunc(counters, func(_ reservation.VersionID, c ShopCounter) bool { return c.FreeOnly })

	return rowsOf(counters), err
}

func rowsOf(counters map[reservation.VersionID]ShopCounter) map[reservation.VersionID]*ledger.Row {
	rows := make(map[reservation.VersionID]*ledger.Row, len(counters))
	for v, counter := range counters {
		rows[v] = new(counter.Row())
	}
	return rows
}

// RollReadings are the readings of rolls, by the version that they have closed.
type RollReadings map[reservation.VersionID]ledger.RollReadings

// unrecordedRoll is a roll whose layout can still be decided.
type unrecordedRoll struct {
	from, to reservation.VersionID
	closed   *ledger.Row

	followsRegistry bool // the stock view does
}

// RecordLayouts decides the layouts of [Store.PreparedRolls], and returns their readings. A failure must not keep the
// versions closed: it leaves the layouts unknown, which is safe and which an operator can correct.
func (s *Store) RecordLayouts(ctx context.Context, opening []reservation.VersionID) (RollReadings, error) {
	rolls, err := s.PreparedRolls(ctx, opening)
	if err != nil || len(rolls) == 0 {
		return nil, err
	}

	var batch pgx.Batch
	for from, readings := range rolls {
		if layout := readings.Layout(); layout != ledger.UnknownLayout {
			batch.Queue(`UPDATE seckill.scope_allocation SET stock_layout = $4, left_out = $5 WHERE `+ofVersion+` AND stock_layout IS NULL`,
				versionArgs(from, string(layout), max(-readings.TotalsChange(), 0))...)
		}
	}
	return rolls, s.write(ctx, "record the layout of the stock rows", func(tx pgx.Tx) error { return tx.SendBatch(ctx, &batch).Close() })
}

// PreparedRolls reads the rows of the rolls to versions that are about to open. It leaves out those that have a layout, and
// those whose version has opened before, since its sales would spoil the comparison.
func (s *Store) PreparedRolls(ctx context.Context, opening []reservation.VersionID) (RollReadings, error) {
	const action = "read the stock rows of the roll"
	rolls, err := collect(ctx, s, action, func(row pgx.CollectableRow) (r unrecordedRoll, err error) {
		var total, sold *int64
		err = row.Scan(&r.from.ActivityID, &r.from.SKUID, &r.from.Version, &r.to.Version, &total, &sold, &r.followsRegistry)
		if total != nil && sold != nil {
			r.closed = &ledger.Row{Total: *total, Sold: *sold}
		}
		r.to.ActivityID, r.to.SKUID = r.from.ActivityID, r.from.SKUID
		return r, err
	}, `SELECT a.activity_id, a.sku_id, a.activity_version, a.successor, a.closed_total, a.closed_sold, `+viewFollowsRegistry+`
		FROM `+versionsInOrder+`, LATERAL ( -- a daily sale has thousands of versions, and the rolled one is among the newest
			SELECT activity_id, sku_id, activity_version, successor, closed_total, closed_sold, moved_at, stock_layout FROM seckill.scope_allocation
			WHERE (activity_id, sku_id) = (v.activity_id, v.sku_id) AND activity_version < v.activity_version ORDER BY activity_version DESC LIMIT 20) AS a
		WHERE a.successor = v.activity_version AND a.moved_at IS NOT NULL AND a.stock_layout IS NULL
		AND (SELECT bool_and(state = 'PREPARED') FROM seckill.scope
		     WHERE (activity_id, sku_id, activity_version) = (v.activity_id, v.sku_id, v.activity_version))`, versionColumns(opening)...)
	if err != nil || len(rolls) == 0 {
		return nil, err
	}

	oldRows, newRows, err := s.openingRows(ctx, rolls)
	if err != nil {
		return nil, failed(action, err)
	}

	readings := make(RollReadings, len(rolls))
	for _, r := range rolls {
		readings[r.from] = ledger.RollReadings{Closed: r.closed, Old: oldRows[r.from], New: newRows[r.to], FollowsRegistry: r.followsRegistry}
	}
	return readings, nil
}

// openingRows reads both sides in one snapshot. Otherwise a cancellation could make a shared row differ from itself.
func (s *Store) openingRows(ctx context.Context, rolls []unrecordedRoll) (oldRows, newRows map[reservation.VersionID]*ledger.Row, _ error) {
	old, next := make([]reservation.VersionID, len(rolls)), make([]reservation.VersionID, len(rolls))
	for i, r := range rolls {
		old[i], next[i] = r.from, r.to
	}
	snapshot, err := s.freeze(ctx)
	if err != nil {
		return nil, nil, err
	}
	defer snapshot.Close()
	oldCounters, err := shopCounters(ctx, snapshot.tx, ownOrEarlierRow, old)
	if err != nil {
		return nil, nil, err
	}
	newCounters, err := shopCounters(ctx, snapshot.tx, ownRow, next)
	return rowsOf(oldCounters), rowsOf(newCounters), err
}

const setLayout = `UPDATE seckill.scope_allocation SET stock_layout = $4 WHERE ` + ofVersion

var _ stockcount.LayoutClearer = (*Store)(nil)

// ClearLayouts makes the layout of each version's roll unknown, unless an operator has stated another one meanwhile.
func (s *Store) ClearLayouts(ctx context.Context, contradicted map[reservation.VersionID]ledger.Layout) error {
	var batch pgx.Batch
	for v, layout := range contradicted {
		batch.Queue(`UPDATE seckill.scope_allocation SET stock_layout = NULL WHERE stock_layout = $4 AND `+ofVersion, versionArgs(v, string(layout))...)
	}
	return s.write(ctx, "clear the layout of the stock rows", func(tx pgx.Tx) error { return tx.SendBatch(ctx, &batch).Close() })
}

// RolledChain is the versions of a SKU that rolls have joined.
type RolledChain struct {
	ledger.Chain
	Newest reservation.VersionID
}

// OwnStockChains lists the retained chains of an activity whose stock table is the shop's own, without their orders.
// An empty SKU matches all. It waits only briefly for a lock, because operators need their commands during an incident.
func (s *Store) OwnStockChains(ctx context.Context, activityID, skuID string) ([]RolledChain, error) {
	return s.readOwnChains(ctx, func(tx *yieldingTx) ([]*chain, error) {
		if _, err := tx.Exec(ctx, `SET LOCAL lock_timeout = '1s'`); err != nil {
			return nil, err
		}
		return ownChains(ctx, tx, activityID, skuID)
	})
}

// CountedOwnStockChains is [Store.OwnStockChains] with the orders of the chains whose layout depends on them.
func (s *Store) CountedOwnStockChains(ctx context.Context, activityID, skuID string) ([]RolledChain, error) {
	return s.readOwnChains(ctx, func(tx *yieldingTx) ([]*chain, error) {
		chains, err := ownChains(ctx, tx, activityID, skuID)
		if err != nil {
			return nil, err
		}
		return chains, countOrders(ctx, tx, slices.DeleteFunc(slices.Clone(chains), func(c *chain) bool { return !c.MayShareRow() }))
	})
}

func ownChains(ctx context.Context, db querier, activityID, skuID string) ([]*chain, error) {
	chains, err := readChains(ctx, db, activityID, skuID)
	return slices.DeleteFunc(chains, func(c *chain) bool { return len(c.Chain) < 2 || c.Chain[0].Layout == ledger.ReferenceLayout }), err
}

// readOwnChains reads in one snapshot. Otherwise orders that commit in between would seem to be missing from a shared row.
func (s *Store) readOwnChains(ctx context.Context, read func(*yieldingTx) ([]*chain, error)) ([]RolledChain, error) {
	snapshot, err := s.freeze(ctx)
	if err != nil {
		return nil, err
	}
	defer snapshot.Close()
	chains, err := read(snapshot.tx)
	if err != nil {
		return nil, failed("read the layout of the stock rows", err)
	}
	found := make([]RolledChain, len(chains))
	for i, c := range chains {
		found[i] = RolledChain{c.Chain, c.last}
	}
	return found, nil
}

// StateLayout records an operator's word on the layout of the chains, for all their rolls.
func (s Registry) StateLayout(ctx context.Context, chains []RolledChain, layout ledger.Layout, actor, reason string) error {
	var batch pgx.Batch
	entries := make([]AuditEntry, len(chains))
	for i, c := range chains {
		id := c.Newest
		for _, v := range c.Chain[:len(c.Chain)-1] {
			id.Version = v.Number
			batch.Queue(setLayout, versionArgs(id, string(layout))...)
		}
		entries[i] = AuditEntry{
			Actor: actor, Action: "stock_layout_stated", Reason: reason, Subject: c.Newest.String(),
			Detail: map[string]any{"layout": layout.String(), "layout_before": c.Layout().String()},
		}
	}
	return s.write(ctx, "record the layout of the stock rows", func(tx pgx.Tx) error {
		if err := tx.SendBatch(ctx, &batch).Close(); err != nil {
			return err
		}
		return addAudit(ctx, tx, entries...)
	})
}
