package stockcount

import (
	"slices"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/reservation"
)

// Facts returns what the registry tells the ledger about a version.
func Facts(v Version) ledger.Version {
	facts := ledger.Version{
		Number: v.Number, Units: v.Allocated, Withheld: v.Booked.Withheld, Followed: v.Booked.Followed,
		WrittenOff: v.Journal.WrittenOff, RepaidInRow: v.Journal.RepaidInRow, Gave: v.Journal.Gave, LeftOut: v.Journal.LeftOut,
		RowServedEarlier: v.RowServedEarlier,
	}
	for _, b := range v.Buckets {
		facts.Units += b.Supplied
	}
	if v.Kept != nil {
		facts.Successor = v.Successor
		facts.Kept = *v.Kept
		facts.Layout = v.Layout
	}
	return facts
}

// chainOf returns a version's chain without orders and rows. Versions past their retention are left out, because their
// orders are no longer counted.
func chainOf(sku SKU, number int64) ledger.Chain {
	var versions []ledger.Version
	for _, v := range sku.Versions {
		if !v.over() || v.Number == number {
			versions = append(versions, Facts(v))
		}
	}
	return ledger.ChainOf(versions, number)
}

// withChains adds the versions that rolls have joined to the given ones.
func withChains(sku SKU, versions []int64) []int64 {
	all := slices.Clone(versions)
	for _, number := range versions {
		for _, v := range chainOf(sku, number) {
			if !slices.Contains(all, v.Number) {
				all = append(all, v.Number)
			}
		}
	}
	return all
}

// Chain returns a counted version's chain, with the orders and rows of one snapshot. It is nil unless the counter has
// read the shop's rows.
func (k *SKUReading) Chain(version int64) ledger.Chain { return slices.Clone(k.chains[version]) }

// takeChains completes the chains of the counted versions, and gives each version its row or its share of one.
func (k *skuCount) takeChains(counters []SoldCounter) {
	rows := rowsOf(counters)

	for _, number := range k.versions() {
		chain := chainOf(k.SKU.SKU, number)
		chain = chain.With(k.evidenceOf(chain, rows))

		for _, v := range chain.Shares() {
			k.SKU.chains[v.Number] = chain
			delete(k.SKU.Sold, v.Number) // the row may count as deleted
			if v.Row != nil {
				k.SKU.Sold[v.Number] = SoldReading{SoldCounter{v.Number, v.Row.Total, v.Row.Sold, v.Row.FreeOnly}, k.byVersion[v.Number]}
			}
		}
	}

	for _, s := range k.Scopes {
		chain := k.SKU.chains[s.Scope.Version]
		s.Covered = len(chain) > 0 && chain.Last().Number != s.Scope.Version && chain.Room() >= 0
		if v := chain.Find(s.Scope.Version); v != nil && v.Successor != 0 {
			s.Stranded = new(v.Stranded())
		}
	}
}

// evidenceOf returns what the count has found for a chain's versions.
func (k *skuCount) evidenceOf(chain ledger.Chain, rows map[int64]ledger.Row) ledger.Evidence {
	e := ledger.Evidence{Rows: map[int64]ledger.Row{}, Final: map[int64]bool{}}

	for _, v := range chain {
		if row, shown := rows[v.Number]; shown && k.covers(v.Number) {
			e.Rows[v.Number] = row
		}
		e.Final[v.Number] = k.SKU.isFinal(v.Number)

		// An order without a version is among the unknown ones of each version that it may belong to.
		orders := k.byVersion[v.Number].orders()
		orders.Unknown -= k.unplaced[v.Number]
		e.Count(v.Number, orders)
		e.Unplaced = max(e.Unplaced, k.unplaced[v.Number])
	}

	return e
}

func rowsOf(counters []SoldCounter) map[int64]ledger.Row {
	rows := make(map[int64]ledger.Row, len(counters))
	for _, c := range counters {
		rows[c.Version] = ledger.Row{Total: c.Total, Sold: c.Sold, FreeOnly: c.FreeOnly}
	}

	return rows
}

func (n OrderCount) orders() ledger.Orders {
	return ledger.Orders{Active: n.Active, Cancelled: n.Cancelled, Unknown: n.Unknown}
}

// isFinal reports whether a version is known to have ended or closed, with nothing undecided.
func (k *SKUReading) isFinal(version int64) bool {
	at := slices.IndexFunc(k.SKU.Versions, func(v Version) bool { return v.Number == version })
	if at < 0 {
		return false
	}
	v := k.SKU.Versions[at]
	return int64(len(v.Buckets)) == v.Count && !slices.ContainsFunc(v.Buckets, func(b reservation.Bucket) bool {
		switch s := k.ByName[k.SKU.Scope(v, b)]; {
		case s != nil && s.Abandoned:
			return false
		case s == nil || s.Stock == nil:
			return v.Kept == nil // a roll moves the stock only once nothing is undecided
		default:
			ended := s.Closed() || !v.EndsAt.IsZero() && s.NowMS >= v.EndsAt.UnixMilli()
			return !ended || s.Stock.Expiry > 0
		}
	})
}
