package pgstore

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/ledger"
	"github.com/seckill/reconciler/reservation"
)

// recordedLayout is the [ledger.Layout] of the roll from the version a.
const recordedLayout = `CASE WHEN a.moved_at IS NULL THEN '' WHEN (` + referenceStock + `) THEN '` + string(ledger.ReferenceLayout) + `'
	ELSE coalesce(a.stock_layout, '') END`

// ClosingRows reads the stock rows of versions that a roll has closed: see [ledger.RollReadings].
func (s *Store) ClosingRows(ctx context.Context, versions []reservation.VersionID) (map[reservation.VersionID]*ledger.Row, error) {
	counters, err := s.WatchedCounters(ctx, versions)
	return rowsOf(counters), err
}

func rowsOf(counters map[reservation.VersionID]ShopCounter) map[reservation.VersionID]*ledger.Row {
	rows := make(map[reservation.VersionID]*ledger.Row, len(counters))
	for v, counter := range counters {
		rows[v] = &ledger.Row{Total: counter.Total, Sold: counter.Sold}
	}
	return rows
}

// unrecordedRoll is a roll whose layout can still be decided.
type unrecordedRoll struct {
	from, to reservation.VersionID
	closed   *ledger.Row
}

// RecordLayouts decides the layouts of the rolls to a version that is about to open. It leaves out those that have one,
// and those whose version has opened before, since its sales would spoil the comparison.
func (s *Store) RecordLayouts(ctx context.Context, activityID string, to int64) error {
	const action = "record the layout of the stock rows"
	rolls, err := collect(ctx, s, action, func(row pgx.CollectableRow) (r unrecordedRoll, err error) {
		var total, sold *int64
		if err = row.Scan(&r.from.ActivityID, &r.from.SKUID, &r.from.Version, &total, &sold); total != nil && sold != nil {
			r.closed = &ledger.Row{Total: *total, Sold: *sold}
		}
		r.to = reservation.VersionID{ActivityID: activityID, SKUID: r.from.SKUID, Version: to}
		return r, err
	}, `SELECT a.activity_id, a.sku_id, a.activity_version, a.closed_total, a.closed_sold FROM seckill.scope_allocation AS a
		WHERE a.activity_id = $1 AND a.successor = $2 AND a.moved_at IS NOT NULL AND a.stock_layout IS NULL
		AND (SELECT bool_and(state = 'PREPARED') FROM seckill.scope WHERE (activity_id, sku_id, activity_version) = ($1, a.sku_id, $2))`, activityID, to)
	if err != nil || len(rolls) == 0 {
		return err
	}
	oldRows, newRows, err := s.openingRows(ctx, rolls)
	if err != nil {
		return failed(action, err)
	}
	var batch pgx.Batch
	for _, r := range rolls {
		if layout := (ledger.RollReadings{Closed: r.closed, Old: oldRows[r.from], New: newRows[r.to]}).Layout(); layout != ledger.UnknownLayout {
			batch.Queue(setLayout+` AND stock_layout IS NULL`, versionArgs(r.from, string(layout))...)
		}
	}
	return s.write(ctx, action, func(tx pgx.Tx) error { return tx.SendBatch(ctx, &batch).Close() })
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

// RolledChain is the versions of a SKU that rolls have joined. Its orders are counted only if its layout depends on them.
type RolledChain struct {
	ledger.Chain
	Newest reservation.VersionID
}

// OwnStockChains lists the retained chains of an activity whose stock table is the shop's own. An empty SKU matches all.
func (s *Store) OwnStockChains(ctx context.Context, activityID, skuID string) ([]RolledChain, error) {
	const action = "read the layout of the stock rows"
	chains, err := readChains(ctx, s.pool, activityID, skuID)
	chains = slices.DeleteFunc(chains, func(c *chain) bool { return c.Chain[0].Layout == ledger.ReferenceLayout })
	if err != nil || len(chains) == 0 {
		return nil, failed(action, err)
	}
	var batch pgx.Batch
	found := make([]RolledChain, len(chains))
	for i, c := range chains {
		if found[i] = (RolledChain{c.Chain, c.last}); c.MayShareRow() {
			c.queueCount(&batch)
		}
	}
	return found, failed(action, s.runBatch(ctx, &batch))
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
