package figures

import (
	"cmp"
	"context"
	"slices"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/reservation"
)

// Sources is what a page has read already.
type Sources struct {
	Scopes    []pgstore.RegisteredScope        // whole versions, in the registry's order
	Snapshots []redisstore.Snapshot            // of each scope
	Orders    map[reservation.VersionID]Orders // from [ReadOrders] or [Reconciled]; versions may be missing
}

// Table holds the figures of many versions. Their sums leave out the buckets that Redis did not show, except for
// the [Retired] buckets of a version whose orders were counted.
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

// Read works out the figures of any number of SKUs in a fixed number of queries, and reads no orders or claims. store is
// nil while PostgreSQL is down. Then, and beside an error, the table only lacks where the units of adjusted SKUs came from.
func Read(ctx context.Context, store *pgstore.Store, from Sources) (Table, error) {
	stocks, err := readStocks(ctx, store, from.Scopes)
	t := newTable()
	snapshots := from.Snapshots
	for _, stock := range stocks {
		t.add(*stock, snapshots[:len(stock.Scopes)], from.Orders)
		snapshots = snapshots[len(stock.Scopes):]
	}
	return t, err
}

func readStocks(ctx context.Context, store *pgstore.Store, scopes []pgstore.RegisteredScope) (stocks []*Stock, err error) {
	var records []pgstore.SKUStock
	if store != nil {
		records, err = store.StockOfScopes(ctx, scopes)
	}
	unread := store == nil || err != nil
	if unread {
		records = pgstore.StocksOf(scopes)
	}
	for _, r := range records {
		stocks = append(stocks, &Stock{SKUStock: r})
	}
	if unread {
		return stocks, err
	}
	return stocks, ReadShopRows(ctx, store, stocks)
}

// add adds the versions of one SKU.
func (t Table) add(stock Stock, snapshots []redisstore.Snapshot, orders map[reservation.VersionID]Orders) {
	var versions []Counted
	var own []Figures
	for _, buckets := range pgstore.SplitScopes(stock.Scopes, reservation.Scope.VersionID) {
		f, notInRedis := estimate(buckets, snapshots[:len(buckets)], orders[buckets[0].Scope.VersionID()])
		versions, own = append(versions, Counted{buckets, f.Units, f.Buyers.Cancelled, notInRedis}), append(own, f)
		snapshots = snapshots[len(buckets):]
	}
	capUncounted(stock, versions, own)
	shares, originsKnown := Join(stock, versions), stock.explainsAdjustments()
	for i := len(versions) - 1; i >= 0; i-- {
		first := versions[i].Buckets[0]
		id := first.Scope.VersionID()
		if own[i].Units = shares[i].Units; !originsKnown {
			u := &own[i].Units
			u.Offered, u.Added, u.Withdrawn, u.SoldWithoutOrder = Unknown, Unknown, Unknown, Unknown
		}
		if shares[i].Rolled {
			t.last[id] = t.Last(Successor(first))
		}
		var version Figures
		version.Add(own[i])
		chain := t.Chain(id)
		chain.Add(version)
		t.versions[id], t.chains[t.Last(id)] = version, chain
	}
}

// capUncounted limits what a rolled version has sold to the units that stayed with it, unless its orders were counted after
// the roll. Redis still shows the cancelled orders whose units have moved on, which would look like late payments.
func capUncounted(stock Stock, versions []Counted, own []Figures) {
	for i, share := range Join(stock, versions) {
		if !share.Rolled {
			continue
		}
		next := slices.IndexFunc(versions, func(v Counted) bool { return v.Buckets[0].Scope.Version == versions[i].Buckets[0].Successor })
		successor := versions[next].Buckets[0]
		if own[i].CountedAt.After(cmp.Or(successor.CurrentSince, successor.CreatedAt)) {
			continue
		}
		u := &versions[i].Units
		u.Sold = min(u.Sold, max(share.Units.forOrders(), 0))
		u.Paid = min(u.Paid, u.Sold)
		u.Unpaid, own[i].Buyers.Ordered = u.Sold.Minus(u.Paid), u.Sold
	}
}

// explainsAdjustments is false if the SKU has stock adjustments, and their kinds were not read.
func (s Stock) explainsAdjustments() bool {
	for _, b := range s.Scopes {
		if b.Added+b.Withdrawn > 0 {
			return len(s.Adjustments) > 0
		}
	}
	return true
}

// estimate counts a version without reading its reservations. Redis cannot tell an active order from a cancelled or deleted
// one that still holds its unit, so the order counts decide. What Redis has sold since a reconciliation is added to them.
func estimate(buckets []pgstore.RegisteredScope, snapshots []redisstore.Snapshot, orders Orders) (f Figures, notInRedis Count) {
	u, notInRedis := &f.Units, NotInRedis(buckets, snapshots)
	var reserved, undecided Count
	for i, s := range snapshots {
		switch {
		case s.Err == nil && s.Configured():
			u.Left, reserved, undecided = u.Left+Count(s.Available), reserved+Count(s.Reserved), undecided+Count(s.Expiry)
		case buckets[i].ConfirmedAt.IsZero(): // it was never opened
			u.Left += Count(buckets[i].Initial)
		default:
			notInRedis = Unknown
		}
	}
	switch {
	case !anyRetired(buckets, snapshots):
	case orders.Holding == Unknown: // all units count as taken, and [Join] removes those that have moved on
		reserved = Allocated(buckets)
	default: // a count from before the loss may lack the last sales, which Redis cannot add any more
		orders = Orders{}
	}
	holding := max(reserved-undecided, 0)
	u.Sold, u.Paid, u.Unpaid = holding, Unknown, Unknown
	f.Buyers = Buyers{Cancelled: Unknown, Refused: Unknown, Released: Unknown, Unexplained: Unknown, TurnedAway: Unknown}
	if f.CountedAt = orders.CountedAt; !f.CountedAt.IsZero() {
		active, heldThen, soldSince := Count(orders.Active), holding, Count(0)
		if orders.Holding != Unknown {
			heldThen, soldSince = min(orders.Holding, holding), max(holding-max(orders.Holding, active), 0)
		}
		f.Buyers.Cancelled = Count(orders.Cancelled)
		u.HeldByCancelled = min(max(heldThen-active, 0), f.Buyers.Cancelled)
		u.Sold = active + soldSince
		u.Paid, u.Unpaid = orders.Paid, u.Sold.Minus(orders.Paid)
	}
	u.HeldForWaiting = min(undecided, max(reserved-u.Sold-u.HeldByCancelled, 0))
	f.Buyers.Ordered, f.Buyers.Waiting = u.Sold, undecided
	return f, notInRedis
}

// Retired reports whether Redis has lost a bucket that a roll has closed and emptied. Nothing rebuilds such a bucket.
func Retired(bucket pgstore.RegisteredScope, s redisstore.Snapshot) bool {
	return bucket.Moved && bucket.State == reservation.ScopeClosed && s.Err == nil && !s.Configured()
}

func anyRetired(buckets []pgstore.RegisteredScope, snapshots []redisstore.Snapshot) bool {
	for i, b := range buckets {
		if Retired(b, snapshots[i]) {
			return true
		}
	}
	return false
}
