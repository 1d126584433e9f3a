package stockcount

import (
	"slices"

	"github.com/seckill/reconciler/internal/ledger"
)

// Facts returns what the registry tells the ledger about a version.
func Facts(v Version) ledger.Version {
	facts := ledger.Version{Number: v.Number, Units: v.Allocated, Withheld: v.Booked.Withheld, Followed: v.Booked.Followed}
	for _, b := range v.Buckets {
		facts.Units += b.Supplied
	}
	if v.Kept != nil {
		facts.Successor, facts.Kept = v.Successor, *v.Kept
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
	rows := map[int64]*ledger.Row{}
	for _, counter := range counters {
		if k.covers(counter.Version) {
			rows[counter.Version] = &ledger.Row{Total: counter.Total, Sold: counter.Sold}
			k.SKU.Sold[counter.Version] = SoldReading{counter, k.byVersion[counter.Version]}
		}
	}
	for _, number := range k.versions() {
		chain := chainOf(k.SKU.SKU, number)
		for i := range chain {
			v := &chain[i]
			orders := k.byVersion[v.Number]
			v.Active, v.Cancelled, v.Unknown, v.Row = orders.Active, orders.Cancelled, orders.Unknown, rows[v.Number]
		}
		for _, v := range chain.Shares() {
			k.SKU.chains[v.Number] = chain
			if v.Row != nil {
				k.SKU.Sold[v.Number] = SoldReading{SoldCounter{v.Number, v.Row.Total, v.Row.Sold}, k.byVersion[v.Number]}
			}
		}
	}
	for _, s := range k.Scopes {
		chain := k.SKU.chains[s.Scope.Version]
		s.Covered = len(chain) > 0 && chain.Last().Number != s.Scope.Version && chain.Room() >= 0
	}
}
