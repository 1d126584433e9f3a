package runs

import (
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/repair"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/transfer"
)

// Counter compares the numbers alone, and repairs nothing.
func Counter(redis *redisstore.Store, postgres *pgstore.Store) *reconcile.Reconciler {
	return &reconcile.Reconciler{
		Registry: postgres, Stocks: redis, Orders: postgres, Members: redis, Authority: stores.RepairGuard{Store: postgres, Witness: redis},
	}
}

// Reconciler compares and repairs over the given connections.
func Reconciler(redis *redisstore.Store, postgres *pgstore.Store) *reconcile.Reconciler {
	guard := stores.RepairGuard{Store: postgres, Witness: redis}
	r := &reconcile.Reconciler{
		Registry: postgres, Stocks: redis, Orders: postgres, Members: redis, Claims: postgres, Mender: repair.Mender{Redis: redis},
		Authority: guard, Guard: guard, Trail: postgres, Nodes: redis, Server: postgres,
		Transfers: &transfer.Reader{Journal: postgres, Stocks: redis},
	}
	// The mover calls back into r.Deviations on purpose. No unit may leave a bucket with a negative deviation, and
	// the comparison cannot hand that number down: the mover picks the donors, which the run may not have selected,
	// and earlier repairs or a failover change it. So each donor is counted right before its units leave.
	// Deviations only reads, with a reader of its own, so it never starts a repair.
	r.Mover = NewTransfers(redis, postgres, r, "reconciler").Filler
	return r
}

// Transfers moves units between buckets.
type Transfers struct {
	Planner *transfer.Planner
	Worker  *transfer.Worker
	Filler  *transfer.Filler
}

// NewTransfers wires worker and planner. drift tells them whether a donor can spare its units.
func NewTransfers(redis *redisstore.Store, postgres *pgstore.Store, drift transfer.Drift, actor string) Transfers {
	planner := &transfer.Planner{Journal: postgres, Stocks: redis, Drift: drift}
	worker := &transfer.Worker{Journal: postgres, Stocks: redis, Drift: drift, Tasks: postgres}
	return Transfers{planner, worker, &transfer.Filler{Planner: planner, Worker: worker, Actor: actor}}
}
