package probe

import (
	"time"

	"github.com/seckill/reconciler/reconcile"
)

// Postgres is what PostgreSQL reported. Each part has its own error, so one failure does not hide the rest.
type Postgres struct {
	// Err says why it could not be asked at all. Nothing else is known then.
	Err error

	Version     string
	Settings    reconcile.PostgresServer
	SettingsErr error
	// Clock is the server's time minus that of this process, ± ClockError.
	Clock      time.Duration
	ClockError time.Duration
	ClockErr   error
	// SchemaErr says why this build cannot work with the schema.
	SchemaErr error
	// FenceProblems block releases.
	FenceProblems []string
	FenceErr      error
	// FenceWarnings do not block releases.
	FenceWarnings    []string
	FenceWarningsErr error
	// Scans are the tables that the evidence queries scan because an index is missing.
	Scans         []TableScan
	ScansErr      error
	Unreserved    []UnreservedOrders
	UnreservedErr error
	Supplies      []ShopTotal
	SuppliesErr   error
	// BackupWarnings name the logins that can dump the shop's tables and not ours.
	BackupWarnings []string
	BackupErr      error
	// LackedRights are those that the daemon and the commands need, and this login lacks.
	LackedRights []string
	RightsErr    error
	// PoolerErr says why a lease cannot be held over this URL, or why that could
	// not be found out.
	PoolerErr         error
	TransactionPooler bool
	// Brokers are those that were ever seen and not forgotten, by topic.
	Brokers    map[string][]string
	BrokersErr error
}

// UnreservedOrders counts a table's orders of live activities that have no reservation id.
type UnreservedOrders struct {
	Table   string
	Count   int64
	More    bool   // there may be more than Count
	Problem string // why they cannot be told from others, or empty
}

// TableScan is a sequential scan in a query's plan.
type TableScan struct {
	Query string // what it is for
	Table string
}
