package runs

import (
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/reconcile"
)

// Counter compares the numbers alone, and repairs nothing.
func Counter(redis *redisstore.Store, postgres *pgstore.Store) *reconcile.Reconciler {
	return &reconcile.Reconciler{
		Registry: postgres, Stocks: redis, Orders: postgres, Members: redis, Authority: pgstore.RepairGuard{Store: postgres, Witness: redis},
	}
}

// Reconciler compares and repairs over the given connections.
func Reconciler(redis *redisstore.Store, postgres *pgstore.Store) *reconcile.Reconciler {
	guard := pgstore.RepairGuard{Store: postgres, Witness: redis}
	return addTransfers(&reconcile.Reconciler{
		Registry: postgres, Stocks: redis, Orders: postgres, Members: redis, Claims: postgres, Mender: redis,
		Authority: guard, Guard: guard, Trail: postgres, Nodes: redis, Server: postgres,
	}, redis, postgres)
}
