package figures

import (
	"cmp"
	"context"
	"slices"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/reservation"
)

// Sources is what a page has read already.
type Sources struct {
	Scopes    []pgstore.RegisteredScope        // whole versions, in the registry's order
	Snapshots []redisstore.Snapshot            // of each scope
	Orders    map[reservation.VersionID]Orders // from [ReadOrders] or [Reconciled]; versions may be missing
}

// Table holds the figures of many versions. Their sums leave out the buckets that Redis did not show, except for
// [Unopened] ones, and the [Retired] or [Drained] ones of a version whose order count does not depend on Redis (see [Orders].Holding).
type Table struct {
	versions, chains map[reservation.VersionID]Figures // a chain is under its last version
	last             map[reservation.VersionID]reservation.VersionID
}

func newTable() Table {
	return Table{map[reservation.VersionID]Figures{}, map[reservation.VersionID]Figures{}, map[reservation.VersionID]reservation.VersionID{}}
}

// Version returns one version's share of its SKU's figures.
func (t Table) Version(id reservation.VersionID) Figures { return t.versions[id] }

// Chain returns the sum over all versions that rolls have joined with the given one.
func (t Table) Chain(id reservation.VersionID) Figures { return t.chains[t.Last(id)] }

// Last returns the newest version of the chain.
func (t Table) Last(id reservation.VersionID) reservation.VersionID {
	if last, rolled := t.last[id]; rolled {
		return last
	}
	return id
}

// JoinedVersions returns a version of an activity and those that rolls have joined with it, through any SKU.
// last has [Table.Last] of each of the activity's sales.
func JoinedVersions(version int64, last map[reservation.VersionID]reservation.VersionID) map[int64]bool {
	joined := map[int64]bool{version: true}
	for before := 0; before < len(joined); {
		before = len(joined)
		for id, end := range last {
			if joined[id.Version] || joined[end.Version] {
				joined[id.Version] = true
				joined[end.Version] = true
			}
		}
	}

	return joined
}

// Read works out the figures of any number of SKUs in a fixed number of queries, and reads no orders or claims.
//
// The store is nil while PostgreSQL is down. The table is usable then, and also if Read returns an error, but less exact.
// If a SKU's stock adjustments could not be read, its offered, added and withdrawn units are unknown.
func Read(ctx context.Context, store *pgstore.Store, from Sources) (Table, error) {
	stocks, err := readStocks(ctx, store, from.Scopes)
	t := newTable()
	snapshots := from.Snapshots
	for _, stock := range stocks {
		t.add(Stock{stock}, snapshots[:len(stock.Scopes)], from.Orders)
		snapshots = snapshots[len(stock.Scopes):]
	}
	return t, err
}

func readStocks(ctx context.Context, store *pgstore.Store, scopes []pgstore.RegisteredScope) (stocks []pgstore.SKUStock, err error) {
	if store != nil {
		stocks, err = store.StockOfScopes(ctx, scopes)
	}
	if store == nil || err != nil {
		stocks = pgstore.StocksOf(scopes)
	}
	return stocks, err
}

// add adds the versions of one SKU.
func (t Table) add(stock Stock, snapshots []redisstore.Snapshot, orders map[reservation.VersionID]Orders) {
	var versions []Counted
	var estimates []Figures
	for _, buckets := range pgstore.SplitScopes(stock.Scopes, reservation.Scope.VersionID) {
		f := estimate(buckets, snapshots[:len(buckets)], orders[buckets[0].Scope.VersionID()])
		versions = append(versions, Counted{Buckets: buckets, Units: f.Units, Cancelled: f.Buyers.Cancelled})
		estimates = append(estimates, f)
		snapshots = snapshots[len(buckets):]
	}

	capUncounted(stock, versions, estimates)
	originsKnown := stock.explainsAdjustments()

	// The newest version comes first, so that each rolled one finds the end of its chain.
	for i, share := range slices.Backward(Join(stock, versions)) {
		first := versions[i].Buckets[0]
		id := first.Scope.VersionID()
		if share.Rolled {
			t.last[id] = t.Last(first.SuccessorID())
		}

		f := estimates[i]
		f.Units = share.Units
		if !originsKnown {
			f.Units.forgetOrigins()
		}

		t.addVersion(id, f)
	}
}

// addVersion stores a version's figures, and adds them to those of its chain.
func (t Table) addVersion(id reservation.VersionID, f Figures) {
	var version Figures
	version.Add(f) // this also works out the unexplained units and the queued buyers
	t.versions[id] = version

	chain := t.Chain(id)
	chain.Add(version)
	t.chains[t.Last(id)] = chain
}

func (u *Units) forgetOrigins() {
	u.Offered = Unknown
	u.Added = Unknown
	u.Withdrawn = Unknown
	u.Withheld = Unknown
}

// capUncounted limits what a rolled version has sold to the units that stayed with it, unless its orders were counted after
// the roll.
//
// Suppose 2 of 12 orders are cancelled, and their units have moved on. Redis and older counts still show 12 sold of the
// 10 units that stayed, which would look like late payments.
func capUncounted(stock Stock, versions []Counted, estimates []Figures) {
	for i, share := range Join(stock, versions) {
		successor, rolled := successorOf(versions[i], versions)
		rolledAt := cmp.Or(successor.CurrentSince, successor.CreatedAt)
		if !rolled || estimates[i].CountedAt.After(rolledAt) {
			continue
		}

		stayed := max(share.Units.forOrders(), 0)

		u := &versions[i].Units
		u.Sold = min(u.Sold, stayed)
		u.Paid = min(u.Paid, u.Sold)
		u.Unpaid = u.Sold.Minus(u.Paid)
		estimates[i].Buyers.Ordered = u.Sold
	}
}
