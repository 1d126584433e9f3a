package pgstore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// StockCorrection brings Redis into line with the shop's row. It never changes that row.
type StockCorrection struct {
	transfer.SupplyRequest
	Seen stockcount.Offer // what it was decided on
	Plan ledger.Plan
	Rows []transfer.Transfer
	// Carried are further rows, by the rolled version that gets or gives their units.
	Carried map[int64][]transfer.Transfer
	// Opening means that the roll which is about to open the version makes the correction. Nobody else may until then.
	Opening bool
}

// takenOut selects the journal's sums of [stockcount.Corrections] for the version a. Followed units are counted from the
// highest that those rows ever reached, since an operator has granted all up to there.
const takenOut = `
	SELECT coalesce(-sum(amount) FILTER (WHERE kind = 'withheld'), 0)::bigint AS withheld,
	       (greatest(max(so_far) FILTER (WHERE kind = 'followed'), 0) - coalesce(sum(amount) FILTER (WHERE kind = 'followed'), 0))::bigint AS followed,
	       coalesce(-sum(amount) FILTER (WHERE kind = 'carried' AND amount < 0), 0)::bigint - a.repaid_from_row AS repaid_in_row
	FROM (SELECT kind, amount, sum(amount) OVER (PARTITION BY kind ORDER BY created_at) AS so_far FROM seckill.stock_supply
	      WHERE a.allocated IS NOT NULL AND (activity_id, sku_id, activity_version) = (a.activity_id, a.sku_id, a.activity_version)) AS journal`

// writtenOff is [ledger.Version].WrittenOff of the version a, whose [takenOut] is t. An older release may have put the units back.
const writtenOff = `least(a.written_off, t.followed)`

// columns returns scope_allocation's withheld and total_offset after the stock correction. With the version's units they add up
// to what the shop's total should be, which rolls, stock adjustments and release 0.3.0 go by.
func (b StockCorrection) columns() (withheld, offset int64) {
	before, c := b.Seen.Corrections, b.Plan
	carried := c.Carried() - c.Repaid()
	total := b.Seen.Units + carried + before.Withheld + before.Offset
	if c.Followed != 0 { // a write-off may follow only a part of the way
		total = b.Seen.Total - b.Seen.Chain.Overdraft() + c.TooMany
	}
	total = min(total, b.Seen.Facts().Granted()+carried+max(c.Followed-before.Followed, 0))
	withheld = max(before.Withheld-c.Withheld, 0)
	if b.Seen.Chain.LacksOwnCounter() { // the followed units will pass for earlier sales, or the view has no total
		return withheld, 0
	}
	return withheld, total - (b.Seen.Units + c.Units()) - withheld
}

// ErrCorrectedMeanwhile means that a stock correction was decided on numbers that have changed since.
var ErrCorrectedMeanwhile = fmt.Errorf("%w: somebody else has just changed the stock of this version: look again", transfer.ErrSupplyRefused)

// CommitCorrection commits a stock correction with its rows and its audit entries. Of two that were decided on the same numbers, the
// second is [ErrCorrectedMeanwhile].
func (s *Store) CommitCorrection(ctx context.Context, b StockCorrection) error {
	return s.change(ctx, "book the difference to the shop's stock", func(tx pgx.Tx) error {
		if err := markAdjusted(ctx, tx, b.Key); err != nil {
			return err
		}
		_, err := checkAdjustment(ctx, batchTx{tx}, transfer.SupplyRequest{Key: b.Key, ID: b.ID}, Backing{})
		if ownRoll := b.Opening && errors.Is(err, errUnopened); err != nil && !ownRoll {
			return err
		}
		withheld, offset := b.columns()
		tag, err := tx.Exec(ctx, `UPDATE seckill.scope_allocation SET sold_difference = $4, withheld = $5, total_offset = $8, bookings = bookings + 1,
			repaid_from_row = repaid_from_row + $9, written_off = $10, taken_unasked = greatest(taken_unasked - $11, 0)
			WHERE `+ofVersion+` AND bookings = $6 AND allocated + (SELECT sum(added - withdrawn) FROM seckill.scope WHERE `+ofVersion+`) = $7::bigint`,
			versionArgs(b.Key, b.Plan.Difference, withheld, b.Seen.Corrections.Revision, b.Seen.Units, offset, b.Plan.RepaidFromRow,
				b.Seen.Facts().WrittenOff-b.Plan.WrittenOff, b.Plan.Withheld+b.Plan.Followed)...)
		if err != nil {
			return err
		}
		if tag.RowsAffected() == 0 {
			return ErrCorrectedMeanwhile
		}
		if err := b.beginRows(ctx, tx); err != nil {
			return err
		}
		if b.Plan.Difference == b.Seen.Corrections.Difference {
			return nil
		}

		detail := b.Seen.Evidence()
		maps.Copy(detail, map[string]any{"before": b.Seen.Corrections.Difference, "after": b.Plan.Difference, "units": b.Units})

		return addAudit(ctx, tx, AuditEntry{
			Actor: b.Actor, Action: "difference_booked", Scope: b.Key.Scope(0).Tag(), Reason: b.Reason,
			Detail: detail,
		})
	})
}

// beginRows records a repayment as units that are carried backwards. Older daemons finish such a row and never undo it.
func (b StockCorrection) beginRows(ctx context.Context, tx pgx.Tx) error {
	for _, version := range slices.Sorted(maps.Keys(b.Carried)) {
		if err := beginCarried(ctx, tx, b.Key, version, b.Carried[version]); err != nil {
			return err
		}
	}
	for _, row := range b.Rows {
		if err := beginRow(ctx, tx, row, nil); err != nil {
			return err
		}
	}
	return nil
}

// ShopCounter is a version's row in seckill.stock_evidence, and what is booked for it.
type ShopCounter struct {
	Total, Sold          int64
	Difference, Revision int64 // those of [stockcount.Corrections]
	FreeOnly             bool  // see [ledger.FreeRow]
}

// Row returns the shop's numbers.
func (c ShopCounter) Row() ledger.Row {
	return ledger.Row{Total: c.Total, Sold: c.Sold, FreeOnly: c.FreeOnly}
}

// versionsInOrder is the versions v of [versionColumns], with their place in the list.
const versionsInOrder = `unnest($1::text[], $2::text[], $3::bigint[]) WITH ORDINALITY AS v (activity_id, sku_id, activity_version, place)`

func versionColumns(versions []reservation.VersionID) []any {
	activities, skus, numbers := make([]string, len(versions)), make([]string, len(versions)), make([]int64, len(versions))
	for i, v := range versions {
		activities[i], skus[i], numbers[i] = v.ActivityID, v.SKUID, v.Version
	}
	return []any{activities, skus, numbers}
}

// ShopCounters reads the counters of those versions that seckill.stock_evidence shows. It counts no orders.
func (s *Store) ShopCounters(ctx context.Context, versions []reservation.VersionID) (map[reservation.VersionID]ShopCounter, error) {
	found, err := shopCounters(ctx, s.pool, ownRow, versions)
	return found, failed("read the counters of sold units in seckill.stock_evidence", err)
}

// WatchedCounters is [Store.ShopCounters] for noticing changes. A version without a row gets that of the newest rolled
// version before it, since one row may serve both.
func (s *Store) WatchedCounters(ctx context.Context, versions []reservation.VersionID) (map[reservation.VersionID]ShopCounter, error) {
	found, err := shopCounters(ctx, s.pool, ownOrEarlierRow, versions)
	return found, failed("read the counters of sold units in seckill.stock_evidence", err)
}

// These choose the row e for the version v.
const (
	ownRow          = `e.activity_version = v.activity_version`
	ownOrEarlierRow = `e.activity_version <= v.activity_version AND (` + ownRow + ` OR EXISTS (SELECT FROM seckill.scope_allocation AS r
		WHERE (r.activity_id, r.sku_id, r.activity_version) = (v.activity_id, v.sku_id, e.activity_version) AND r.moved_at IS NOT NULL))`
)

func shopCounters(ctx context.Context, db querier, row string, versions []reservation.VersionID) (map[reservation.VersionID]ShopCounter, error) {
	view, err := describeStockView(ctx, db)
	if err != nil || !view.exists {
		return nil, err
	}

	rows, err := db.Query(ctx, `
		SELECT v.place, e.total, e.sold, a.sold_difference, a.bookings
		FROM `+versionsInOrder+` JOIN seckill.scope_allocation AS a USING (activity_id, sku_id, activity_version)
		CROSS JOIN LATERAL (SELECT sum(total)::bigint AS total, sum(sold)::bigint AS sold FROM `+view.ofSKU("v.activity_id", "v.sku_id")+` AS e
			WHERE `+row+`
			GROUP BY e.activity_version ORDER BY e.activity_version DESC LIMIT 1) AS e
		WHERE e.sold IS NOT NULL AND e.total IS NOT NULL`, versionColumns(versions)...)
	if err != nil {
		return nil, err
	}
	found := map[reservation.VersionID]ShopCounter{}
	var place int
	c := ShopCounter{FreeOnly: view.freeOnly}
	_, err = pgx.ForEachRow(rows, []any{&place, &c.Total, &c.Sold, &c.Difference, &c.Revision}, func() error {
		found[versions[place-1]] = c
		return nil
	})
	return found, err
}

// Difference is the shop's counter minus a version's active orders.
type Difference struct {
	Units  int64
	Orders int64        // the active ones
	Chain  ledger.Chain // nil if the version has a counter of its own
}

// Differences returns that of each version, from one snapshot. It leaves out
// those that only a count can judge: versions with orders of an unknown status, or whose SKU has active ones that name none.
func (s *Store) Differences(ctx context.Context, versions []reservation.VersionID) (map[reservation.VersionID]Difference, error) {
	snapshot, err := s.freeze(ctx)
	if err != nil {
		return nil, err
	}
	defer snapshot.Close()
	walks := make([]stockcount.OrderWalk, len(versions))
	for i, v := range versions {
		walks[i] = stockcount.OrderWalk{ActivityID: v.ActivityID, SKUID: v.SKUID, Versions: []int64{v.Version}, Since: v.Version}
	}
	active, err := snapshot.countActive(ctx, walks)
	if err != nil {
		return nil, err
	}
	counters, err := snapshot.SoldEach(ctx, walks)
	if err != nil {
		return nil, err
	}
	differences := map[reservation.VersionID]Difference{}
	for i, v := range versions {
		for _, c := range counters[i] {
			if c.Version == v.Version && active[i].Exact && !c.FreeOnly {
				differences[v] = Difference{Units: c.Sold - active[i].Orders, Orders: active[i].Orders}
			}
		}
	}
	return differences, failed("count the orders of rolled versions", useShares(ctx, snapshot.tx, versions, differences))
}

// useShares corrects the differences of the versions that share a row with earlier ones, or with other sales.
func useShares(ctx context.Context, db batchQuerier, versions []reservation.VersionID, differences map[reservation.VersionID]Difference) error {
	covering := stockcount.Covering(versions)
	chains, err := readChains(ctx, db, covering.ActivityID, covering.SKUID)
	if err != nil {
		return err
	}
	chains = slices.DeleteFunc(chains, func(c *chain) bool { return !rowCountsOthers(c.Chain) || !slices.Contains(versions, c.last) })
	if err := countOrders(ctx, db, chains); err != nil {
		return err
	}
	for _, c := range chains {
		if last := c.Shares().Last(); (c.SharesRow() || c.LacksOwnCounter()) && last.Unknown == 0 {
			differences[c.last] = Difference{Units: last.Row.Sold - last.Active, Orders: last.Active, Chain: c.Chain}
		}
	}
	return nil
}

// DifferenceOfAllRounds is the counter of a version's row minus the active orders of all the SKU's versions, from one
// snapshot. found is false if the view shows no such counter.
func (s *Store) DifferenceOfAllRounds(ctx context.Context, v reservation.VersionID) (difference int64, found bool, _ error) {
	snapshot, err := s.freeze(ctx)
	if err != nil {
		return 0, false, err
	}
	defer snapshot.Close()

	counters, err := shopCounters(ctx, snapshot.tx, ownRow, []reservation.VersionID{v})
	counter, found := counters[v]
	if err != nil || !found || counter.FreeOnly {
		return 0, false, failed("read the counter of "+v.String(), err)
	}

	counts, err := snapshot.Count(ctx, v.ActivityID, v.SKUID, nil)
	difference = counter.Sold
	for _, n := range counts {
		difference -= n.Active + n.Unknown
	}

	return difference, err == nil, err
}
