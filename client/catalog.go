package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/redisstore/pipeline"
	"github.com/seckill/reconciler/reservation"
)

// Sale describes one version of one SKU. Nothing in it changes within the version.
type Sale struct {
	ActivityID string
	SKUID      string
	Version    int64
	Buckets    int64  // 0 counts as 1
	Secret     []byte // HMAC key of the reservation ids, pinned per activity version

	// replacedBy is the activity's current version, if that has left this open one behind. The script then replays its
	// winners and refuses all others.
	replacedBy int64
}

// maxBuckets bounds what a gateway keeps in memory for a sale.
const maxBuckets = 4096

func (s Sale) validate() error {
	err := s.scope(0).Validate()
	switch {
	case err != nil:
		return err
	case s.Buckets < 0 || s.Buckets > maxBuckets:
		return fmt.Errorf("%d buckets: want 1 to %d", s.Buckets, maxBuckets)
	case len(s.Secret) == 0:
		return errors.New("there is no secret: reservation ids could be guessed")
	default:
		return nil
	}
}

func (s Sale) scope(bucket int64) reservation.Scope {
	return reservation.Scope{ActivityID: s.ActivityID, SKUID: s.SKUID, Version: s.Version, Bucket: bucket}
}

func (s Sale) key() saleKey { return saleKey{s.ActivityID, s.SKUID, s.Version} }

// ScopeOf is the one bucket that a user has for the whole version.
func (s Sale) ScopeOf(userID string) reservation.Scope {
	return s.scope(reservation.BucketOf(s.ActivityID, s.SKUID, userID, s.Buckets))
}

// ReservationID is the id that a request's reservation has, made or not.
func (s Sale) ReservationID(userID, requestID string) string {
	return reservation.NewID(s.Secret, s.ActivityID, s.SKUID, userID, requestID)
}

// ErrNotOnSale means that a gateway knows of no sale of a SKU.
var ErrNotOnSale = errors.New("not on sale")

// ScopeSource tells a gateway which version of a SKU is on sale. It is called for every request, so it should
// answer from memory. Any error but [ErrNotOnSale] counts as temporary.
//
// If it is also a [VersionSource], [Gateway.Lookup] searches earlier versions too.
type ScopeSource interface {
	Sale(activityID, skuID string) (Sale, error)
}

// VersionSource lists a SKU's present and past versions in the order to search them. It answers from memory.
type VersionSource interface {
	Versions(activityID, skuID string) []Sale
}

// ownCatalog is a [Catalog] or a [RedisCatalog].
type ownCatalog interface {
	keyspace() reservation.Keyspace
	mismatches() map[string]int
	knownRetentions() *retentions
}

var (
	_ VersionSource = (*Catalog)(nil)
	_ ownCatalog    = (*Catalog)(nil)
	_ ownCatalog    = (*RedisCatalog)(nil)
)

// Catalog is a [ScopeSource] and [VersionSource] over a list of sales. An activity with several versions answers
// SYSTEM_BUSY until [Catalog.Use] or [Catalog.Refresh] has chosen one. It is safe for concurrent use.
//
// A [RedisCatalog] needs no list.
type Catalog struct {
	mu       sync.RWMutex
	sales    map[saleKey]Sale
	versions map[string][]int64 // by activity, the newest first
	current  map[string]int64   // by activity
	keys     reservation.Keyspace

	compared   map[skuKey]comparison // nil until Follow has run
	retentions retentions
}

type saleKey struct {
	activityID, skuID string
	version           int64
}

// NewCatalog makes a catalog of the sales.
func NewCatalog(sales ...Sale) (*Catalog, error) {
	c := &Catalog{}
	return c, c.Replace(sales...)
}

// Replace replaces all sales, or none if it fails. A current version stays current if it is still listed. Keep
// listing an old version for as long as users look up its orders.
//
// Each version of an activity needs its own secret. Otherwise a request repeated after a roll would get the same
// reservation_id in both versions.
func (c *Catalog) Replace(sales ...Sale) error {
	known := make(map[saleKey]Sale, len(sales))
	versions := map[string][]int64{}
	type secret struct{ activityID, value string }
	owners := map[secret]int64{}
	for _, s := range sales {
		if err := s.validate(); err != nil {
			return fmt.Errorf("sale of %s: %w", s.scope(0), err)
		}
		pinned := secret{s.ActivityID, string(s.Secret)}
		if owner, taken := owners[pinned]; taken && owner != s.Version {
			return fmt.Errorf("activity %s: versions %d and %d have the same secret: each needs its own", s.ActivityID, owner, s.Version)
		}
		owners[pinned] = s.Version
		known[s.key()] = s
		if !slices.Contains(versions[s.ActivityID], s.Version) {
			versions[s.ActivityID] = append(versions[s.ActivityID], s.Version)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	current := map[string]int64{}
	for activity, of := range versions {
		slices.Sort(of)
		slices.Reverse(of)
		if version, ok := c.current[activity]; ok && slices.Contains(of, version) {
			current[activity] = version
		} else if len(of) == 1 {
			current[activity] = of[0]
		}
	}
	c.sales, c.versions, c.current = known, versions, current
	return nil
}

// Use makes a version current for all SKUs of an activity. An unlisted version takes the activity off sale.
func (c *Catalog) Use(activityID string, version int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.current[activityID] = version
}

// Sale implements [ScopeSource].
func (c *Catalog) Sale(activityID, skuID string) (Sale, error) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	version, decided := c.current[activityID]
	if s, known := c.sales[saleKey{activityID, skuID, version}]; decided && known {
		return s, nil
	}
	why := ErrNotOnSale
	if !decided && c.lists(activityID, skuID) {
		why = errUndecided
	}
	return Sale{}, fmt.Errorf("SKU %s of activity %s: %w", skuID, activityID, why)
}

var errUndecided = errors.New("several versions are listed, and the current one has not been read yet")

// lists reports whether any version has the SKU. The caller holds the lock.
func (c *Catalog) lists(activityID, skuID string) bool {
	return slices.ContainsFunc(c.versions[activityID], func(version int64) bool {
		_, known := c.sales[saleKey{activityID, skuID, version}]
		return known
	})
}

// Versions implements [VersionSource]: the version on sale, then the newest first.
func (c *Catalog) Versions(activityID, skuID string) []Sale {
	c.mu.RLock()
	defer c.mu.RUnlock()
	current, decided := c.current[activityID]
	var sales []Sale
	for _, version := range c.versions[activityID] {
		s, known := c.sales[saleKey{activityID, skuID, version}]
		switch {
		case !known:
		case decided && version == current:
			sales = slices.Insert(sales, 0, s)
		default:
			sales = append(sales, s)
		}
	}
	return sales
}

// SetKeyPrefix makes [Catalog.Refresh] read under the daemon's redis.key_prefix. Call it before [NewGateway].
func (c *Catalog) SetKeyPrefix(prefix string) error {
	keys := reservation.Keyspace(prefix)
	if err := keys.Validate(); err != nil {
		return fmt.Errorf("catalog: %w", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.keys = keys
	return nil
}

func (c *Catalog) keyspace() reservation.Keyspace {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.keys
}

func (c *Catalog) knownRetentions() *retentions { return &c.retentions }

func (c *Catalog) activities() []string {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return slices.Collect(maps.Keys(c.versions))
}

// Refresh reads each activity's current_version from Redis and uses it. An activity that cannot be read keeps its
// version and is named in the error.
func (c *Catalog) Refresh(ctx context.Context, rdb redis.UniversalClient) error {
	_, err := c.refresh(ctx, rdb)
	return err
}

// refresh also returns the versions that it has read, by activity.
func (c *Catalog) refresh(ctx context.Context, rdb redis.UniversalClient) (map[string]int64, error) {
	activities := c.activities()
	if len(activities) == 0 {
		return nil, nil
	}
	keys, pipe := c.keyspace(), rdb.Pipeline()
	reads := make([]*redis.StringCmd, len(activities))
	for i, activity := range activities {
		reads[i] = pipe.Get(ctx, keys.CurrentVersion(activity))
	}
	pipeline.Run(ctx, pipe)
	current := map[string]int64{}
	var errs []error
	for i, read := range reads {
		text, err := read.Result()
		if err == nil {
			var version int64
			if version, err = reservation.ParseNumber(text); err == nil {
				c.Use(activities[i], version)
				current[activities[i]] = version
				continue
			}
		}
		errs = append(errs, fmt.Errorf("read %s: %w", keys.CurrentVersion(activities[i]), err))
	}
	return current, readsFailed(ctx, rdb, errs...)
}

// Follow refreshes the catalog at once and at every interval, until ctx ends. Errors go to failed, which may be
// nil. They include a current version that is not listed, and a bucket count that differs from Redis. Neither changes
// what the catalog sells.
func (c *Catalog) Follow(ctx context.Context, rdb redis.UniversalClient, every time.Duration, failed func(error)) {
	ticker := time.NewTicker(every)
	defer ticker.Stop()
	for {
		bound, cancel := context.WithTimeout(ctx, every)
		current, err := c.refresh(bound, rdb)
		err = errors.Join(err, c.compare(bound, rdb, current))
		cancel()
		if err != nil && failed != nil && ctx.Err() == nil {
			failed(err)
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

type skuKey struct{ activityID, skuID string }

// saleState is what a gateway remembers of a SKU's current version.
type saleState struct {
	sale    Sale
	breaker breaker
	asked   atomic.Int64                 // time of the last request, in ns since the gateway's start
	scopes  []atomic.Pointer[scopeState] // by bucket, made when first met
}

// state returns the sale's state, creating it if needed. A new version replaces the old one, and its breaker too.
func (g *Gateway) state(s Sale) *saleState {
	key, now := skuKey{s.ActivityID, s.SKUID}, g.now()
	same := func(state *saleState) bool {
		return state != nil && state.sale.Version == s.Version && state.sale.Buckets == s.Buckets
	}
	g.mu.RLock()
	state := g.sales[key]
	g.mu.RUnlock()
	if same(state) && !state.idle(now) {
		state.seen(now)
		return state
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.forget(now)
	old := g.sales[key]
	if same(old) {
		return old
	}
	if old != nil {
		g.drop(old)
	}
	state = &saleState{sale: s, scopes: make([]atomic.Pointer[scopeState], max(s.Buckets, 1))}
	state.seen(now)
	g.sales[key] = state
	return state
}

// keepSale is how long an idle sale is remembered. A catalog may list past sales for ever.
const keepSale = 10 * time.Minute

// seen records a request. It writes once a second at most, to avoid contention.
func (s *saleState) seen(now time.Duration) {
	if now-time.Duration(s.asked.Load()) > time.Second {
		s.asked.Store(int64(now))
	}
}

func (s *saleState) idle(now time.Duration) bool { return now-time.Duration(s.asked.Load()) > keepSale }

// forget drops the idle sales. The caller holds the lock.
func (g *Gateway) forget(now time.Duration) {
	for _, s := range g.sales {
		if s.idle(now) {
			g.drop(s)
		}
	}
}

// drop forgets a sale and ends its subscriptions. The caller holds the lock.
func (g *Gateway) drop(s *saleState) {
	delete(g.sales, skuKey{s.sale.ActivityID, s.sale.SKUID})
	if g.notices == nil {
		return
	}
	for i := range s.scopes {
		if left := s.scopes[i].Load(); left != nil {
			g.notices.drop(left.scope)
		}
	}
}

// states lists the sales that are not idle.
func (g *Gateway) states() []*saleState {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.forget(g.now())
	return slices.Collect(maps.Values(g.sales))
}

func (g *Gateway) scopeState(sale *saleState, scope reservation.Scope) *scopeState {
	slot := &sale.scopes[scope.Bucket]
	if s := slot.Load(); s != nil {
		return s
	}
	if s := newScopeState(scope); slot.CompareAndSwap(nil, s) && g.notices != nil {
		g.notices.add(s)
	}
	return slot.Load()
}
