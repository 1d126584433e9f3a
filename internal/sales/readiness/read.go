package readiness

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/gatewayreport"
	"github.com/seckill/reconciler/internal/mode"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// Patience is how long an operator waits for a reading. What takes longer is unchecked.
const Patience = 3 * time.Second

// Stock is what the stock view shows of some sales' activities.
type Stock struct {
	Err error // why it is unknown

	rows       pgstore.StockRows
	reference  bool                           // the table is shop.stock
	dismissed  map[reservation.VersionID]bool // an operator has said that the sale needs no row
	versions   map[reservation.VersionID]pgstore.VersionStock
	misspelled map[reservation.VersionID]pgstore.Misspelling
}

// ReadStock queries the stock view once for all sales.
func ReadStock(ctx context.Context, store *pgstore.Store, sales []Sale) (k Stock) {
	if len(sales) == 0 {
		return k
	}

	versions := make([]reservation.VersionID, len(sales))
	scopes := make([]reservation.Scope, len(sales))
	for i, s := range sales {
		versions[i] = s.VersionID
		scopes[i] = s.Scope(0)
	}

	k.rows, k.Err = store.StockRows(ctx, versions)
	if k.Err != nil || !k.rows.HasView {
		return k
	}

	dismissed, err := store.Tasks.DismissedAgo(ctx, reservation.Task{Kind: reconcile.CheckOffersTooMany, Cause: reconcile.CauseNoStockRow}, scopes)
	if err != nil {
		return Stock{Err: err}
	}

	k.dismissed = map[reservation.VersionID]bool{}
	for _, scope := range scopes {
		_, k.dismissed[scope.VersionID()] = dismissed[scope.Tag()]
	}

	if k.versions, err = store.Stocks(ctx, versions); err != nil {
		return Stock{Err: err}
	}
	withoutRow := slices.DeleteFunc(versions, func(v reservation.VersionID) bool { _, found := k.rows.Serving[v]; return found })
	if k.misspelled, err = store.Misspellings(ctx, withoutRow); err != nil {
		return Stock{Err: err}
	}
	k.reference, k.Err = store.HasReferenceStock(ctx)

	return k
}

// Services is the state of the processes that an activity needs.
type Services struct {
	mode  mode.State
	group worker.Group

	usesGateways         bool // or may
	gatewaysEverReported bool
	gatewaysReporting    int
	rejectingDots        []string // the reporting gateways of older releases
	gatewaysErr          error
}

// Sources are where [Services] are read from.
type Sources struct {
	Postgres *pgstore.Store
	Redis    *redisstore.Store // nil if it is down
	Config   config.Config
	Mode     mode.State
}

// ReadServices returns the services of each activity from one reading. It needs no running daemon, and takes at most [Patience].
func ReadServices(ctx context.Context, from Sources, activityIDs ...string) map[string]*Services {
	ctx, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()

	shared := Services{mode: from.Mode}
	shared.readGateways(ctx, from)
	groups := stores.Brokers{Settings: from.Config.RocketMQ, Store: from.Postgres}.ConsumerGroups(ctx, activityIDs)

	all := map[string]*Services{}
	for i, id := range activityIDs {
		own := shared
		own.group = groups[i]
		all[id] = &own
	}

	return all
}

// Group is the reading of the activity's consumer group.
func (s *Services) Group() worker.Group { return s.group }

func (s *Services) readGateways(ctx context.Context, from Sources) {
	seen, err := from.Postgres.LastObservations(ctx)
	watch := cmp.Or(seen.Gateways, &gatewayreport.Watch{})

	var reading gatewayreport.Reading
	redisErr := redisstore.ErrUnreachable
	if from.Redis != nil {
		reading, redisErr = from.Redis.GatewayReports(ctx)
	}
	watch.Saw(time.Now(), reading)
	fleet := reading.Assess(gatewayreport.MessagesOf(from.Config.RocketMQ), nil)

	s.usesGateways = err != nil || watch.ExpectsReports()
	s.gatewaysEverReported = !watch.LastReport.IsZero()
	s.gatewaysReporting = fleet.Reporting()
	s.rejectingDots = fleet.RejectingDots()
	s.gatewaysErr = cmp.Or(err, redisErr)
}

// GatewaysAcceptDots reports whether instances of the gateway service report, and all of them accept ids with dots.
func GatewaysAcceptDots(ctx context.Context, redis *redisstore.Store) bool {
	reading, err := redis.GatewayReports(ctx)
	fleet := reading.Assess(nil, nil)

	return err == nil && fleet.Reporting() > 0 && len(fleet.RejectingDots()) == 0
}
