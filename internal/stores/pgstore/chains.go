package pgstore

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stockcount"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// notRolledOn is the units of the rolled version a that its successor did not get.
const notRolledOn = `greatest(0, coalesce(a.allocated, a.total) + a.withheld + a.total_offset
	+ (SELECT sum(b.added - b.withdrawn)::bigint FROM seckill.scope AS b
	   WHERE (b.activity_id, b.sku_id, b.activity_version) = (a.activity_id, a.sku_id, a.activity_version))
	- (SELECT coalesce(n.allocated, n.total) FROM seckill.scope_allocation AS n
	   WHERE (n.activity_id, n.sku_id, n.activity_version) = (a.activity_id, a.sku_id, a.successor)))`

// keptByRoll is the units that stay with the version a, or NULL if it was not rolled.
const keptByRoll = `CASE WHEN a.moved_at IS NOT NULL THEN coalesce(a.kept, ` + notRolledOn + `) END`

// gaveSinceRoll is [ledger.Version].Gave for the version a. It is 0 with shop.stock, where a roll divides the row instead of
// the registered units, and where each carry checks that row.
const gaveSinceRoll = `CASE WHEN a.kept IS NULL OR (` + referenceStock + `) THEN 0 ELSE ` + notRolledOn + ` - a.kept END`

// changeKept moves units to a rolled version, or from it.
func changeKept(ctx context.Context, tx pgx.Tx, v reservation.VersionID, units int64) error {
	_, err := tx.Exec(ctx, `UPDATE seckill.scope_allocation AS a SET kept = `+keptByRoll+` + $4 WHERE `+ofVersion, versionArgs(v, units)...)
	return err
}

// chain holds the ledger's facts about several versions that rolls have joined.
type chain struct {
	ledger.Chain
	last   reservation.VersionID
	onSale bool  // the last version is
	added  int64 // all units that were ever added to the last version
}

func (c *chain) id(version int64) reservation.VersionID {
	id := c.last
	id.Version = version
	return id
}

// rolledSQL reads the retained versions of the SKUs that have a rolled one, and those that inherit a stock row or a doubt.
// With a view of the free units, it reads all. OFFSET 0 forces one lookup for each. A plain join reads the versions of all past sales.
//
//nolint:unqueryvet // the outer query names the columns
func rolledSQL(activityID, skuID string) string {
	return `
	SELECT a.activity_id, a.sku_id, a.activity_version, a.on_sale, CASE WHEN a.moved_at IS NULL THEN 0 ELSE a.successor END,
	       coalesce(` + keptByRoll + `, 0), coalesce(a.allocated, a.total) + a.adjusted, t.withheld, t.followed,
	       t.repaid_in_row, ` + gaveSinceRoll + `, a.left_out, ` + recordedLayout + `, a.served_earlier, a.added
	FROM (
		SELECT a.*, v.on_sale, v.adjusted, v.added, ` + rowServedEarlier + ` AS served_earlier,
		       bool_or(a.moved_at IS NOT NULL) OVER (PARTITION BY v.activity_id, v.sku_id) AS rolled FROM (
			SELECT activity_id, sku_id, activity_version, sum(added - withdrawn)::bigint AS adjusted, sum(added)::bigint AS added,
			       bool_or(ends_at > statement_timestamp() AND state IN ('ACTIVE', 'PAUSED')) AS on_sale
			FROM seckill.scope WHERE ` + chosenSKUs(activityID, skuID) + ` AND retention_until > statement_timestamp() GROUP BY 1, 2, 3) AS v
		CROSS JOIN LATERAL (SELECT * FROM seckill.scope_allocation
			WHERE (activity_id, sku_id, activity_version) = (v.activity_id, v.sku_id, v.activity_version) OFFSET 0) AS a
	) AS a CROSS JOIN LATERAL (` + takenOut + `) AS t
	WHERE a.rolled OR a.served_earlier OR t.repaid_in_row > 0 OR ` + viewShowsFree + ` ORDER BY 1, 2, 3`
}

// readChains reads the chains of the chosen SKUs with their rows, but without their orders. An empty id matches all.
// A single version is a chain only if it inherits its row or a doubt, or if its row shows only the free units.
func readChains(ctx context.Context, db querier, activityID, skuID string) (chains []*chain, _ error) {
	var ids []reservation.VersionID
	onSale := map[reservation.VersionID]bool{}
	added := map[reservation.VersionID]int64{}
	versions, err := query(ctx, db, func(row pgx.CollectableRow) (v ledger.Version, err error) {
		var id reservation.VersionID
		var sells bool
		var units int64
		err = row.Scan(&id.ActivityID, &id.SKUID, &id.Version, &sells, &v.Successor, &v.Kept, &v.Units, &v.Withheld, &v.Followed,
			&v.RepaidInRow, &v.Gave, &v.LeftOut, &v.Layout, &v.RowServedEarlier, &units)
		added[id] = units
		ids, onSale[id], v.Number = append(ids, id), sells, id.Version
		return v, err
	}, rolledSQL(activityID, skuID), activityID, skuID)
	if err != nil || len(versions) == 0 {
		return nil, err
	}
	counters, err := shopCounters(ctx, db, ownRow, ids)
	first := 0 // of the SKU
	for i, id := range ids {
		if id.ActivityID != ids[first].ActivityID || id.SKUID != ids[first].SKUID {
			first = i
		}
		if counter, visible := counters[id]; visible {
			versions[i].Row = counter.row()
		}
		if joined := ledger.ChainOf(versions[first:i+1], id.Version); (affectedByRoll(joined) || joined.LacksOwnCounter()) && versions[i].Successor == 0 {
			chains = append(chains, &chain{Chain: joined, last: id, onSale: onSale[id], added: added[id]})
		}
	}
	return chains, err
}

// countOrders completes the chains.
func countOrders(ctx context.Context, db batchQuerier, chains []*chain) error {
	queueCount := (*chain).queueCount
	if slices.ContainsFunc(chains, (*chain).ShowsFree) {
		view, err := describeStockView(ctx, db)
		if err != nil {
			return err
		}
		queueCount = view.queueCountWithFree
	}

	for page := range stockcount.Pages(chains, subjectsPerBatch, (*chain).units) {
		var batch pgx.Batch
		for _, c := range page {
			queueCount(c, &batch)
		}

		if err := db.runBySKU(ctx, &batch); err != nil {
			return err
		}
	}
	return nil
}

// units estimates the chain's orders before they are counted.
func (c *chain) units() int64 {
	units := c.Last().Units
	for _, v := range c.Chain {
		units += v.Kept
	}
	return units
}

func (c *chain) queueCount(batch *pgx.Batch) {
	batch.Queue(countSQL, c.countArgs()...).Query(func(rows pgx.Rows) error {
		counts, err := pgx.CollectRows(rows, scanOrderCount)
		c.addOrders(counts)
		c.DeductEarlierSales()
		c.dropResetRows()
		return err
	})
}

func (c *chain) countArgs() []any {
	numbers := make([]int64, len(c.Chain))
	for i, v := range c.Chain {
		numbers[i] = v.Number
	}
	return skuArgs(reconcile.OrderWalk{ActivityID: c.last.ActivityID, SKUID: c.last.SKUID, Versions: numbers})
}

func (c *chain) addOrders(counts []reconcile.OrderCount) {
	for _, n := range counts {
		switch v := c.Find(n.Version); {
		case v != nil:
			v.Active, v.Cancelled, v.Unknown = v.Active+n.Active, v.Cancelled+n.Cancelled, v.Unknown+n.Unknown
		case n.Version < 0:
			c.AddUnplaced(n.Active + n.Unknown)
		}
	}
}

// dropResetRows treats an old row that the shop has cleared to 0 of 0 as deleted, as a reconciliation does. Otherwise all
// its orders would count as an overdraft.
func (c *chain) dropResetRows() {
	for i, v := range c.Chain {
		if v.Successor != 0 && v.Active > 0 && v.Row != nil && *v.Row == (ledger.Row{}) {
			c.Chain[i].Row = nil
		}
	}
}

// chainsOf returns the counted chain of each version that has one for which wanted holds.
func chainsOf(ctx context.Context, db batchQuerier, versions []reservation.VersionID, wanted func(ledger.Chain) bool) (map[reservation.VersionID]ledger.Chain, error) {
	found := make(map[reservation.VersionID]ledger.Chain, len(versions))
	if len(versions) == 0 {
		return found, nil
	}
	covering := stockcount.Covering(versions)
	chains, err := readChains(ctx, db, covering.ActivityID, covering.SKUID)
	if err != nil {
		return nil, err
	}
	ofVersions := map[reservation.VersionID]*chain{}
	for _, c := range slices.Backward(chains) { // the oldest chain of a version wins
		if wanted(c.Chain) {
			for _, v := range c.Chain {
				ofVersions[c.id(v.Number)] = c
			}
		}
	}
	needed := map[*chain]bool{}
	for _, v := range versions {
		needed[ofVersions[v]] = true
	}
	if err := countOrders(ctx, db, slices.DeleteFunc(chains, func(c *chain) bool { return !needed[c] })); err != nil {
		return nil, err
	}
	for _, v := range versions {
		if c := ofVersions[v]; c != nil {
			found[v] = c.Chain
		}
	}
	return found, nil
}

// anyChain accepts every chain that a roll has joined.
func anyChain(c ledger.Chain) bool { return len(c) > 1 }

// affectedByRoll also accepts a version that has repaid units to one whose retention has ended since.
func affectedByRoll(c ledger.Chain) bool { return anyChain(c) || c.RepaidInRow() > 0 }

// rowCountsOthers reports whether a version's stock row may also count the sales of other versions.
func rowCountsOthers(c ledger.Chain) bool { return c.MayShareRow() || c.LacksOwnCounter() }

// Indebted returns those of the versions whose predecessors lack units for late payments.
func (s *Store) Indebted(ctx context.Context, versions []reservation.VersionID) ([]reservation.VersionID, error) {
	chains, err := chainsOf(ctx, s.pool, versions, anyChain)
	if err != nil {
		return nil, failed("count the orders of rolled versions", err)
	}
	return slices.DeleteFunc(slices.Clone(versions), func(v reservation.VersionID) bool { return chains[v].Debt() == 0 }), nil
}

// Chain returns the versions that rolls have joined to v, or nil if no roll affects it. Its facts are not of one snapshot.
func (s *Store) Chain(ctx context.Context, v reservation.VersionID) (ledger.Chain, error) {
	found, err := chainsOf(ctx, s.pool, []reservation.VersionID{v}, affectedByRoll)
	return found[v], failed("count the orders of rolled versions", err)
}
