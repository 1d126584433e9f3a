package stores

import (
	"github.com/seckill/reconciler/compensator"
	"github.com/seckill/reconciler/fencer"
	"github.com/seckill/reconciler/fencer/earlyrecovery"
	"github.com/seckill/reconciler/internal/pgauthority"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/internal/stores/rocketmq"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reconcile/stockcount"
)

// A released interface gets no new method, so workers find newer ones by a type assertion, and do without them if it
// fails. These lines name the types that are really wired in: renaming such a method breaks the build, and does not
// silently switch a check off.
var (
	_ compensator.ScopedClaimStore = Claims{}
	_ compensator.RejectionStore   = Claims{}
	_ compensator.ScopedClaimStore = MeteredClaims{}
	_ compensator.RejectionStore   = MeteredClaims{}

	_ reconcile.ScopedGuard     = RepairGuard{}
	_ reconcile.ReleaseGuard    = RepairGuard{}
	_ reconcile.LatePayments    = RepairGuard{}
	_ reconcile.DeficitRecorder = RepairGuard{}
	_ reconcile.ClaimCorrector  = RepairGuard{}
	_ worker.RecoveryGuard      = RepairGuard{}
	_ reconcile.NumberGuard     = RepairGuard{}

	_ reconcile.ImportRegistry    = RetainedRegistry{}
	_ reconcile.ImportRegistry    = pgstore.Registry{}
	_ reconcile.OrderRows         = (*pgstore.Store)(nil)
	_ reconcile.OrderRows         = (*pgstore.ShopOrders)(nil)
	_ stockcount.ConcurrentSource = (*pgstore.Store)(nil)
	_ stockcount.OrderPager       = (*pgstore.Store)(nil)
	_ transfer.SupplyJournal      = CheckedJournal{}

	_ pgauthority.ReleaseAccounts = (*redisstore.Store)(nil)
	_ stockcount.VersionFinder    = (*redisstore.Store)(nil)
	_ stockcount.ShardCounter     = (*redisstore.Store)(nil)
	_ fencer.ReleaseCounters      = (*redisstore.Store)(nil)
	_ reconcile.OwnerReader       = (*redisstore.Store)(nil)
	_ reconcile.ScannedMembers    = (*redisstore.Store)(nil)
	_ reconcile.ShardSizes        = (*redisstore.Store)(nil)

	_ earlyrecovery.Consumers = (*rocketmq.RoutedEvidence)(nil)
)
