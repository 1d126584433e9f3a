package salereport

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/figures"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/internal/timeline"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// Reader makes sale reports. It changes nothing in Redis.
type Reader struct {
	Postgres *pgstore.Store
	Redis    *redisstore.Store
	RedisErr error // why Redis is nil
	Config   config.Config
	// NewReconciler returns a reconciler that makes all checks and repairs nothing. It is nil if Redis is.
	NewReconciler func() *reconcile.Reconciler

	failedAt map[reservation.VersionID]time.Time // when [Reader.StoreDue] last failed to store each
}

// Query chooses a sale.
type Query struct {
	ActivityID string
	SKUID      string // empty: all
	// TurnedAway counts the requests that got no reservation, which reads every one of them.
	TurnedAway bool
	// CompareFor bounds the time for a new deep reconciliation. If it runs out, the versions are [NotCompared]. 0 is no limit.
	CompareFor time.Duration
}

// ErrNoSale means that the registry has no such activity or SKU.
var ErrNoSale = fmt.Errorf("no such sale is registered: %w", pgstore.ErrNotFound)

// Read makes the report of a sale. Errors: [ErrNoSale], [reservation.ErrInvalidID].
func (r *Reader) Read(ctx context.Context, q Query) (*Report, error) {
	now := time.Now().UTC()
	a := &Report{Schema: 1, ActivityID: q.ActivityID, MadeAt: now, AsOf: now, Final: true, Unread: []Unread{}}
	comparer := r.comparer(q.CompareFor)
	var readings []*skuReading
	var versions []*version
	err := r.eachSKU(ctx, q, func(s *skuReading) error {
		s.dropPurchases()
		readings = append(readings, s)
		versions = append(versions, s.versions...)
		return nil
	})
	if err != nil {
		return nil, err
	}
	if err := comparer.judge(ctx, versions); err != nil {
		return nil, err
	}
	history, err := r.readHistory(ctx, q.ActivityID)
	if err != nil {
		return nil, err
	}
	var total tally
	var buckets []pgstore.RegisteredScope
	for _, s := range readings {
		s.history = history
		for _, v := range s.versions {
			a.Unread = append(append(a.Unread, v.unread...), v.counted.Unread...)
			a.Final, buckets = a.Final && v.final(), append(buckets, v.buckets...)
			if v.counted.At.Before(a.AsOf) {
				a.AsOf = v.counted.At
			}
		}
		decisions, err := r.Postgres.SaleReports.Decisions(ctx, s.scopes())
		if err != nil {
			return nil, err
		}
		restores, err := r.Postgres.SaleReports.Restores(ctx, s.scopes())
		if err != nil {
			return nil, err
		}
		if err := figures.ReadShopRows(ctx, r.Postgres, []*figures.Stock{&s.stock}); err != nil {
			return nil, err
		}
		sku, counted := s.sum(decisions, restores)
		total.add(counted)
		a.SKUs, a.Verdict = append(a.SKUs, sku), worse(a.Verdict, sku.Verdict)
	}
	a.Total, a.Timeline = total.figures(), new(timeline.Reader).Read(ctx, r.Postgres, buckets).Timeline
	return a, nil
}

// eachSKU reads a few SKUs at a time, so that only their reservations are in memory. It calls do sequentially, in order.
func (r *Reader) eachSKU(ctx context.Context, q Query, do func(*skuReading) error) error {
	if err := reservation.ValidateSaleID(q.ActivityID); err != nil {
		return fmt.Errorf("the activity: %w", err)
	}
	if err := reservation.ValidateSaleID(q.SKUID); err != nil && q.SKUID != "" {
		return fmt.Errorf("the SKU: %w", err)
	}
	registered, err := r.Postgres.Registry.Scopes(ctx, pgstore.ScopeFilter{Selection: reservation.Selection{ActivityID: q.ActivityID, SKUID: q.SKUID}})
	if err != nil {
		return err
	}
	if len(registered) == 0 {
		return fmt.Errorf("activity %s: %w", q.ActivityID, ErrNoSale)
	}
	skus := pgstore.SplitScopes(registered, func(s reservation.Scope) string { return s.SKUID })
	for some := range slices.Chunk(skus, r.Postgres.Concurrency()) {
		readings := make([]*skuReading, len(some))
		err := worker.Each(len(some), len(some), func(i int) (err error) {
			readings[i], err = r.readSKU(ctx, q, some[i][0].Scope.SKUID)
			return err
		})
		if err != nil {
			return err
		}
		for _, s := range readings {
			if err := do(s); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *Reader) readSKU(ctx context.Context, q Query, skuID string) (*skuReading, error) {
	s, err := r.newReading(ctx, q.ActivityID, skuID)
	if err != nil {
		return nil, err
	}
	s.everyRequest, s.turnedAway = q.TurnedAway, q.TurnedAway
	return s, s.read(ctx, s.versions)
}

// askRedisFor is how long after its registered retention Redis may still hold a version, since clocks differ.
const askRedisFor = 48 * time.Hour

// page is how many reservations are read at a time.
const page = 1000

// skuReading reads the versions of one SKU. They share one query, because an order need not name its version.
type skuReading struct {
	*Reader
	versions     []*version     // the oldest first
	stock        figures.Stock  // of the same instant as the versions' buckets
	history      versionHistory // also of the versions that lack this SKU
	everyRequest bool           // read the request results, even if the counters say that no reservation is missing
	turnedAway   bool           // show how many requests got no reservation

	hasPaid bool
	ordered map[string]bool // the reservations that have an order, in the versions that Redis holds
	served  map[string]bool // the users who have an active one
}

// dropPurchases frees what the sums do not need.
func (s *skuReading) dropPurchases() {
	s.ordered, s.served = nil, nil
	for _, v := range s.versions {
		v.gotNothing = nil
	}
}

// stockReads bounds how often a SKU's stock is read while stock adjustments keep changing it.
const stockReads = 3

// newReading reads the SKU's stock in PostgreSQL and in Redis. A stock adjustment between the two reads would look like units from
// nowhere, so if they disagree, both are read again until they agree or stand still.
func (r *Reader) newReading(ctx context.Context, activityID, skuID string) (s *skuReading, _ error) {
	var before []Count
	for range stockReads {
		stocks, err := r.Postgres.SaleReports.StockOfSKUs(ctx, activityID, []string{skuID})
		if err != nil {
			return nil, err
		}
		stock := stocks[0]
		s = &skuReading{Reader: r, stock: figures.Stock{SKUStock: stock}, ordered: map[string]bool{}, served: map[string]bool{}}
		var recent []*version
		for _, v := range versionsOf(stock.Scopes) {
			v.moving = slices.Contains(stock.Moving, v.Version)
			if s.versions = append(s.versions, v); time.Since(v.buckets[0].RetentionUntil) < askRedisFor {
				recent = append(recent, v)
			}
		}
		r.check(ctx, recent)
		var gaps []Count
		for _, v := range recent {
			if gap := v.notInRedis(); gap != 0 {
				gaps = append(gaps, v.units(), gap)
			}
		}
		if gaps == nil || slices.Equal(gaps, before) {
			return s, nil
		}
		before = gaps
	}
	for _, v := range s.versions {
		v.moving = v.moving || v.notInRedis() != 0
	}
	return s, nil
}

func versionsOf(registered []pgstore.RegisteredScope) (versions []*version) {
	for _, buckets := range pgstore.SplitScopes(registered, reservation.Scope.VersionID) {
		versions = append(versions, &version{VersionID: buckets[0].Scope.VersionID(), buckets: buckets})
	}
	return versions
}

// check reads the stock of all buckets of the versions.
func (r *Reader) check(ctx context.Context, versions []*version) {
	var scopes []reservation.Scope
	for _, v := range versions {
		scopes, v.away = append(scopes, pgstore.ScopesOf(v.buckets)...), r.RedisErr
	}
	if r.RedisErr != nil {
		return
	}
	stocks := r.Redis.Snapshots(ctx, scopes)
	for _, v := range versions {
		v.stocks, stocks = stocks[:len(v.buckets)], stocks[len(v.buckets):]
		for _, stock := range v.stocks {
			if stock.Unreachable() {
				v.away = stock.Err
			}
		}
	}
}

func (s *skuReading) scopes() (all []reservation.Scope) {
	for _, v := range s.versions {
		all = append(all, pgstore.ScopesOf(v.buckets)...)
	}
	return all
}

// read counts the wanted versions.
func (s *skuReading) read(ctx context.Context, wanted []*version) error {
	if err := s.readStored(ctx, wanted); err != nil {
		return err
	}
	// The indexes come before the orders: a reservation that is decided in between is then met in one of them.
	for _, v := range wanted {
		if v.chooseSource(); v.source == Live {
			if err := s.readIndexes(ctx, v); err != nil {
				return err
			}
		}
	}
	if err := s.readOrders(ctx); err != nil {
		return err
	}
	for _, v := range wanted {
		if v.source == Live {
			if err := s.readPurchases(ctx, v); err != nil {
				return err
			}
		}
		v.conclude(s.hasPaid)
	}
	return nil
}

func (s *skuReading) readStored(ctx context.Context, wanted []*version) error {
	numbers := make([]int64, len(wanted))
	for i, v := range wanted {
		numbers[i] = v.Version
	}
	rows, err := s.Postgres.SaleReports.List(ctx, wanted[0].ActivityID, wanted[0].SKUID, numbers)
	for _, row := range rows {
		v := s.numbered(row.Version)
		v.stored, v.storedAt = &counted{}, new(row.StoredAt.UTC())
		if err := json.Unmarshal(row.SaleReport, v.stored); err != nil {
			return fmt.Errorf("read the stored sale report of %s: %w", v, err)
		}
	}
	return err
}

// numbered is nil for a version that is not registered.
func (s *skuReading) numbered(number int64) *version {
	if i, found := slices.BinarySearchFunc(s.versions, number, func(v *version, n int64) int { return cmp.Compare(v.Version, n) }); found {
		return s.versions[i]
	}
	return nil
}

// readOrders hands each order to its version. Those of final sale reports are not read.
func (s *skuReading) readOrders(ctx context.Context) (err error) {
	var numbers []int64
	for _, v := range s.versions {
		if v.source == Live || v.countsOrdersAlone() || v.inRedis() {
			numbers = append(numbers, v.Version)
		}
	}
	if len(numbers) == 0 {
		return nil
	}
	var unplaced []pgstore.SaleOrder
	s.hasPaid, err = s.Postgres.SaleReports.EachSaleOrder(ctx, s.versions[0].ActivityID, s.versions[0].SKUID, numbers, func(o pgstore.SaleOrder) {
		if o.Version < 0 && len(s.versions) > 1 {
			unplaced = append(unplaced, o)
		} else {
			s.take(cmp.Or(s.numbered(o.Version), s.versions[0]), o)
		}
	})
	for _, v := range slices.Backward(s.versions) {
		if err == nil && v.inRedis() {
			unplaced, err = s.takeHeld(ctx, v, unplaced)
		}
	}
	for _, o := range unplaced {
		// A sale report shows only the sum over the versions. A wrong choice matters only beside a stored one, and is then unexplained.
		number, _ := figures.VersionOf(o.OrderStamps, s.stock.Scopes)
		s.take(s.numbered(number), o)
	}
	return err
}

func (s *skuReading) take(v *version, o pgstore.SaleOrder) {
	if v.inRedis() {
		s.ordered[o.ReservationID] = true
		s.served[o.UserID] = s.served[o.UserID] || o.Active > 0
	}
	if v.source == Live || v.countsOrdersAlone() {
		v.orders = append(v.orders, o)
	}
}

// takeHeld gives a version the orders whose reservation it holds, and returns the others.
func (s *skuReading) takeHeld(ctx context.Context, v *version, orders []pgstore.SaleOrder) (rest []pgstore.SaleOrder, _ error) {
	for some := range slices.Chunk(orders, page) {
		refs := make([]reservation.Ref, len(some))
		for i, o := range some {
			refs[i] = v.refOf(o)
		}
		for i, reply := range s.Redis.Held(ctx, refs) {
			switch {
			case reply.Err != nil:
				return nil, reply.Err
			case reply.There:
				s.take(v, some[i])
			default:
				rest = append(rest, some[i])
			}
		}
	}
	return rest, nil
}
