package doctor

import (
	"cmp"
	"slices"
)

// stopsBuyersFrom lists the checks whose failure keeps buyers from buying or from getting their order, each with the
// mildest state in which it does.
var stopsBuyersFrom = map[string]map[string]State{
	AreaRedis:    {"answers": Broken, "writes": Broken, "cluster-state": Broken, "good-replicas": Broken},
	AreaPostgres: {"answers": Broken, "writable": Broken, "disk": Broken, "locks": Warning},
	AreaRocketMQ: {
		"answers": Broken, "topic": Broken, "writable": Broken, "disk": Broken, "read-queues": Broken, "offsets": Broken,
		"group": Broken, "subscription": Broken, "consumers": Warning,
	},
	AreaGateways: {"reports": Warning},
}

// ByUrgency returns the rows in the order in which an operator should read them: what stops buyers, what else is
// broken, the other warnings, and the rest.
func (r *Report) ByUrgency() []Row {
	return slices.SortedStableFunc(slices.Values(r.Rows), func(a, b Row) int {
		return cmp.Or(cmp.Compare(b.buyerImpact(), a.buyerImpact()), cmp.Compare(severity[b.State], severity[a.State]))
	})
}

var severity = map[State]int{OK: 0, Warning: 1, Broken: 2}

// buyerImpact is the severity of a row that stops buyers, and 0 for any other. A timeout says nothing about them.
func (r Row) buyerImpact() int {
	from, listed := stopsBuyersFrom[r.Area][r.Check]
	if !listed || r.TimedOut || severity[r.State] < severity[from] {
		return 0
	}

	return severity[r.State]
}
