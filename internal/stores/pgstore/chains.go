package pgstore

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/reconcile/stockcount"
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
	evidence ledger.Evidence // that Chain was joined to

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
	       ` + writtenOff + `, t.repaid_in_row, ` + gaveSinceRoll + `, a.left_out, ` + recordedLayout + `, a.served_earlier, a.added, a.moved_at IS NOT NULL OR a.stopped
	FROM (
		SELECT a.*, v.on_sale, v.stopped, v.adjusted, v.added, ` + rowServedEarlier + ` AS served_earlier,
		       bool_or(a.moved_at IS NOT NULL) OVER (PARTITION BY v.activity_id, v.sku_id) AS rolled FROM (
			SELECT activity_id, sku_id, activity_version, sum(added - withdrawn)::bigint AS adjusted, sum(added)::bigint AS added,
			       bool_or(ends_at > statement_timestamp() AND state IN ('ACTIVE', 'PAUSED')) AS on_sale,
			       bool_and(ends_at <= statement_timestamp() OR state = 'CLOSED') AS stopped
			FROM seckill.scope WHERE ` + chosenSKUs(activityID, skuID) + ` AND retention_until > statement_timestamp() GROUP BY 1, 2, 3) AS v
		CROSS JOIN LATERAL (SELECT * FROM seckill.scope_allocation
			WHERE (activity_id, sku_id, activity_version) = (v.activity_id, v.sku_id, v.activity_version) OFFSET 0) AS a
	) AS a CROSS JOIN LATERAL (` + takenOut + `) AS t
	WHERE a.rolled OR a.served_earlier OR t.repaid_in_row > 0 OR ` + viewShowsFree + ` ORDER BY 1, 2, 3`
}

// registeredVersion is a row of [rolledSQL].
type registeredVersion struct {
	id     reservation.VersionID
	facts  ledger.Version
	onSale bool
	added  int64
	final  bool // by the registry alone, which does not know of undecided reservations
}

func scanRegisteredVersion(row pgx.CollectableRow) (r registeredVersion, err error) {
	v := &r.facts
	err = row.Scan(&r.id.ActivityID, &r.id.SKUID, &r.id.Version, &r.onSale, &v.Successor, &v.Kept, &v.Units, &v.Withheld, &v.Followed,
		&v.WrittenOff, &v.RepaidInRow, &v.Gave, &v.LeftOut, &v.Layout, &v.RowServedEarlier, &r.added, &r.final)
	v.Number = r.id.Version

	return r, err
}

// readChains reads the chains of the chosen SKUs with their rows, but without their orders. An empty id matches all.
// A single version is a chain only if it inherits its row or a doubt, or if its row shows only the free units.
func readChains(ctx context.Context, db querier, activityID, skuID string) (chains []*chain, _ error) {
	registered, err := query(ctx, db, scanRegisteredVersion, rolledSQL(activityID, skuID), activityID, skuID)
	if err != nil || len(registered) == 0 {
		return nil, err
	}

	ids := make([]reservation.VersionID, len(registered))
	for i, r := range registered {
		ids[i] = r.id
	}
	counters, err := shopCounters(ctx, db, ownRow, ids)

	var versions []ledger.Version // of one SKU, so far
	var evidence ledger.Evidence
	for i, r := range registered {
		if i == 0 || r.id.ActivityID != ids[i-1].ActivityID || r.id.SKUID != ids[i-1].SKUID {
			versions = nil
			evidence = ledger.Evidence{Rows: map[int64]ledger.Row{}, Final: map[int64]bool{}}
		}

		versions = append(versions, r.facts)
		evidence.Final[r.id.Version] = r.final
		if counter, shown := counters[r.id]; shown {
			evidence.Rows[r.id.Version] = counter.Row()
		}

		joined := ledger.ChainOf(versions, r.id.Version).With(evidence)
		if r.facts.Successor == 0 && (joined.AffectedByRoll() || joined.LacksOwnCounter()) {
			chains = append(chains, &chain{Chain: joined, evidence: evidence, last: r.id, onSale: r.onSale, added: r.added})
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
		c.join(counts)
		return err
	})
}

func (c *chain) countArgs() []any {
	numbers := make([]int64, len(c.Chain))
	for i, v := range c.Chain {
		numbers[i] = v.Number
	}
	return skuArgs(stockcount.OrderWalk{ActivityID: c.last.ActivityID, SKUID: c.last.SKUID, Versions: numbers})
}

// join completes the chain with its counted orders.
func (c *chain) join(counts []stockcount.OrderCount) {
	c.evidence.Orders = map[int64]ledger.Orders{}
	for _, n := range counts {
		c.evidence.Count(n.Version, ledger.Orders{Active: n.Active, Cancelled: n.Cancelled, Unknown: n.Unknown})
	}

	c.Chain = c.With(c.evidence)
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

// rowCountsOthers reports whether a version's stock row may also count the sales of other versions.
func rowCountsOthers(c ledger.Chain) bool { return c.MayShareRow() || c.LacksOwnCounter() }

// RowShares returns each version's part of a stock row that may also count earlier versions. It omits the other versions,
// and counts no orders for them.
func (s *Store) RowShares(ctx context.Context, versions []reservation.VersionID) (map[reservation.VersionID]ledger.Row, error) {
	chains, err := chainsOf(ctx, s.pool, versions, rowCountsOthers)

	shares := map[reservation.VersionID]ledger.Row{}
	for v, joined := range chains {
		if row := joined.Shares().Find(v.Version).Row; row != nil {
			shares[v] = *row
		}
	}

	return shares, failed("count the orders that share a stock row", err)
}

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
	found, err := chainsOf(ctx, s.pool, []reservation.VersionID{v}, ledger.Chain.AffectedByRoll)
	return found[v], failed("count the orders of rolled versions", err)
}
