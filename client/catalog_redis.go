package client

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/advice"
	"github.com/seckill/reconciler/reservation"
)

// Activity is what a [RedisCatalog] needs to know about an activity.
type Activity struct {
	ID string
	// Key is the shop's secret key, from which each version's secret is derived. All gateways need the same one.
	Key []byte
	// NewKeys replace Key, each from its version on. Deploy a new key to all gateways before you roll to that version.
	NewKeys map[int64][]byte
	// SKUs, if set, are the only ones on sale. Otherwise a SKU that Redis lacks may have been lost, and is SYSTEM_BUSY
	// unless [Options].Orders shows that it has not.
	SKUs []string
}

// Secret derives the [Sale].Secret of a version.
func (a Activity) Secret(version int64) []byte {
	key, since := a.Key, int64(-1)
	for from, newKey := range a.NewKeys {
		if since < from && from <= version {
			key, since = newKey, from
		}
	}
	mac := hmac.New(sha256.New, key)
	_, _ = mac.Write([]byte(a.ID + "\x00" + strconv.FormatInt(version, 10)))
	return mac.Sum(nil)
}

func (a Activity) sale(skuID string, version, buckets int64) Sale {
	return Sale{ActivityID: a.ID, SKUID: skuID, Version: version, Buckets: buckets, Secret: a.Secret(version)}
}

var errNoKey = errors.New("the key is empty: reservation ids could be guessed")

func (a Activity) validate() error {
	errs := []error{reservation.ValidateSaleID(a.ID)}
	if len(a.Key) == 0 {
		errs = append(errs, errNoKey)
	}
	for from, key := range a.NewKeys {
		if from < 0 || len(key) == 0 {
			errs = append(errs, fmt.Errorf("the new key from version %d: want a version of 0 or more, and a key that is not empty", from))
		}
	}
	for _, sku := range a.SKUs {
		errs = append(errs, reservation.ValidateSaleID(sku))
	}
	return errors.Join(errs...)
}

// clone copies the keys, which the caller may wipe.
func (a Activity) clone() Activity {
	newKeys := make(map[int64][]byte, len(a.NewKeys))
	for from, key := range a.NewKeys {
		newKeys[from] = slices.Clone(key)
	}
	return Activity{ID: a.ID, Key: slices.Clone(a.Key), NewKeys: newKeys, SKUs: slices.Clone(a.SKUs)}
}

const (
	// refreshAfter is the age at which a request starts a read of its SKU in the background.
	refreshAfter = 500 * time.Millisecond
	// staleAfter is the age at which it waits for that read. Only an idle SKU gets so old.
	staleAfter = time.Second
	// rereadPause separates the reads of a SKU that cannot be sold. Requests wait it out, since a cached failure
	// would shed the first crowd of a new sale.
	rereadPause = 100 * time.Millisecond
	// catalogTimeout bounds one round trip, and a request's wait for a read.
	catalogTimeout = 2 * time.Second
	// catalogLanes is how many connections to one node a catalog uses.
	catalogLanes = 2
	// catalogLinger lets the SKUs of one product page share a pipeline.
	catalogLinger = time.Millisecond
)

// Limits for unproven SKUs: those that neither Redis nor the program has named. Anybody can make them up.
const (
	maxUnproven     = 4096
	maxProbes       = 32 // concurrent reads
	probeBurst      = 100
	probesPerSecond = 50
	keepUnproven    = time.Second // after its read, for the requests that have waited for it
)

// Limits for fruitless reads of other keys than the current version's first bucket.
const (
	searchBurst       = 200
	searchesPerSecond = 200
)

var (
	errNotReadYet     = errors.New("its sale has not been read from Redis yet")
	errTooManyUnknown = &advice.Error{
		ForLibrary: "not read: too many requests name SKUs that Redis does not have; set Activity.SKUs to refuse those",
		ForService: "not read: too many requests name SKUs that Redis does not have",
	}
)

// RedisCatalog is a [ScopeSource] and [VersionSource] that reads versions and bucket counts from Redis. It sells
// whatever `sale create` and `sale roll` have opened, and follows a roll within a second. It is safe for concurrent
// use, and need not be started or closed.
//
// A sale without a bucket count in Redis, such as an imported one, must be listed in a [Catalog] instead.
type RedisCatalog struct {
	lanes      *readLanes
	activities map[string]Activity
	keyOfAll   []byte // of the activities that are not named; nil: those are not on sale
	probeSlots chan struct{}
	probes     *readBudget
	searches   *readBudget
	retentions retentions

	mu       sync.RWMutex
	keys     reservation.Keyspace
	skus     map[skuKey]*skuEntry
	unproven int
	pruneAt  int // number of entries
}

var _ VersionSource = (*RedisCatalog)(nil)

// skuEntry caches one SKU.
type skuEntry struct {
	state   skuState
	readAt  time.Time // when the last read ended, even if it failed
	reading bool
	ready   <-chan struct{} // closed when the wait for that read is over; nil if it runs in the background
}

// NewRedisCatalog makes a catalog of the activities, on the gateway's Redis client. Redis need not answer yet.
func NewRedisCatalog(rdb redis.UniversalClient, activities ...Activity) (*RedisCatalog, error) {
	if len(activities) == 0 {
		return nil, errors.New("catalog: name at least one activity")
	}
	return newRedisCatalog(newCatalogLanes(rdb, catalogLanes), nil, activities)
}

// NewRedisCatalogOfAll makes a catalog of every activity in Redis, including those that are created later. One key
// serves them all. Name an activity only to change its key or limit its SKUs; its Key may then be empty.
func NewRedisCatalogOfAll(rdb redis.UniversalClient, key []byte, activities ...Activity) (*RedisCatalog, error) {
	if len(key) == 0 {
		return nil, fmt.Errorf("catalog: %w", errNoKey)
	}
	return newRedisCatalog(newCatalogLanes(rdb, catalogLanes), slices.Clone(key), activities)
}

// newCatalogLanes are apart from those of lookups, because the first buyer of an idle SKU waits for its read.
func newCatalogLanes(rdb redis.UniversalClient, lanes int) *readLanes {
	return newReadLanes(rdb, lanes, catalogLinger, func(ctx context.Context, reads []redis.Cmder, _ reservation.Scope) error {
		runPipeline(ctx, rdb, reads)
		return nil
	})
}

func newRedisCatalog(lanes *readLanes, keyOfAll []byte, activities []Activity) (*RedisCatalog, error) {
	c := &RedisCatalog{
		lanes: lanes, activities: map[string]Activity{}, keyOfAll: keyOfAll, skus: map[skuKey]*skuEntry{}, probeSlots: make(chan struct{}, maxProbes),
		probes: newReadBudget(probeBurst, probesPerSecond), searches: newReadBudget(searchBurst, searchesPerSecond),
	}
	for _, a := range activities {
		if len(a.Key) == 0 {
			a.Key = keyOfAll
		}
		if err := a.validate(); err != nil {
			return nil, fmt.Errorf("catalog: activity %.140q: %w", a.ID, err)
		}
		if _, twice := c.activities[a.ID]; twice {
			return nil, fmt.Errorf("catalog: activity %s is named twice", a.ID)
		}
		c.activities[a.ID] = a.clone()
		for _, sku := range a.SKUs {
			c.skus[skuKey{a.ID, sku}] = &skuEntry{state: skuState{proven: true, err: errNotReadYet}}
		}
	}
	return c, nil
}

// SetKeyPrefix makes the catalog read under the daemon's redis.key_prefix. Call it before [NewGateway].
func (c *RedisCatalog) SetKeyPrefix(prefix string) error {
	keys := reservation.Keyspace(prefix)
	if err := keys.Validate(); err != nil {
		return fmt.Errorf("catalog: %w", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.keys = keys
	return nil
}

func (c *RedisCatalog) keyspace() reservation.Keyspace {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.keys
}

func (c *RedisCatalog) knownRetentions() *retentions { return &c.retentions }

// activity reports whether the catalog sells an activity.
func (c *RedisCatalog) activity(id string) (_ Activity, sold bool) {
	if a, named := c.activities[id]; named {
		return a, true
	}
	return Activity{ID: id, Key: c.keyOfAll}, c.keyOfAll != nil && reservation.ValidateSaleID(id) == nil
}

// Sale implements [ScopeSource]. For a SKU that is new or has been idle, it waits up to two seconds for one read that
// all callers share.
func (c *RedisCatalog) Sale(activityID, skuID string) (Sale, error) {
	key := skuKey{activityID, skuID}
	sale, err := c.sale(context.Background(), key)
	if sale.replacedBy != 0 { // the caller would go on selling it
		return Sale{}, skuError(key, fmt.Errorf("its version %d is open, but the activity sells version %d: create that version for the SKU, or close the old one",
			sale.Version, sale.replacedBy))
	}
	return sale, err
}

// Versions implements [VersionSource], as of the SKU's last read. It still lists them when Redis has lost the sale.
func (c *RedisCatalog) Versions(activityID, skuID string) []Sale {
	return slices.Clone(c.cached(skuKey{activityID, skuID}).state.versions)
}

// sale is [RedisCatalog.Sale] for a gateway, with a context that ends the wait.
func (c *RedisCatalog) sale(ctx context.Context, key skuKey) (Sale, error) {
	if e := c.cached(key); e.ready == nil && e.state.err == nil && !e.due() {
		return e.state.onSale(), nil
	}
	arrived := time.Now()
	e := c.entry(key)
	if e.ready != nil {
		select {
		case <-e.ready:
		case <-ctx.Done():
		}
		e = c.cached(key)
	}
	err := e.state.err
	if err == nil {
		return e.state.onSale(), nil
	}
	if absence, absent := errors.AsType[*absentError](err); absent && absence.since.Before(arrived) {
		err = errors.New(absence.why) // it proves nothing for this request
	}
	return Sale{}, skuError(key, err)
}

func skuError(key skuKey, err error) error {
	return fmt.Errorf("SKU %.140q of activity %.140q: %w", key.skuID, key.activityID, err)
}

// expect tells the catalog of a registered SKU that it has not found. The SKU is then exempt from the limits on made-up
// ones, and its version is looked for however far below the current one it is.
func (c *RedisCatalog) expect(key skuKey, version int64) {
	if state := c.cached(key).state; state.err == nil || state.proven && state.registered == version {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.skus[key]
	switch {
	case e == nil:
		e = &skuEntry{state: skuState{err: errNotReadYet}}
		c.add(key, e)
	case !e.state.proven:
		c.unproven--
	}
	e.state.proven, e.state.registered = true, version
}

// add also forgets the SKUs that nobody has asked for in a long time. The caller holds the lock.
func (c *RedisCatalog) add(key skuKey, e *skuEntry) {
	if len(c.skus) >= c.pruneAt {
		maps.DeleteFunc(c.skus, func(key skuKey, old *skuEntry) bool {
			named := len(c.activities[key.activityID].SKUs) > 0
			return !named && old.state.proven && !old.reading && !old.readAt.IsZero() && time.Since(old.readAt) > keepRetention
		})
		c.pruneAt = 2 * len(c.skus)
	}
	c.skus[key] = e
}

// entry is [RedisCatalog.cached], and starts a read if one is due.
func (c *RedisCatalog) entry(key skuKey) skuEntry {
	if e := c.cached(key); !e.due() {
		return e
	}
	return c.startRead(key)
}

// cached returns a copy of a SKU's entry.
func (c *RedisCatalog) cached(key skuKey) skuEntry {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if e := c.skus[key]; e != nil {
		return *e
	}
	return skuEntry{state: skuState{err: c.refusal(key)}}
}

// refusal says why a SKU without an entry is not read, or is [errNotReadYet]. The caller holds the lock.
func (c *RedisCatalog) refusal(key skuKey) error {
	switch a, sold := c.activity(key.activityID); {
	case !sold, len(a.SKUs) > 0, reservation.ValidateSaleID(key.skuID) != nil:
		return ErrNotOnSale
	case c.unproven >= maxUnproven, c.probes.spent():
		return errTooManyUnknown
	default:
		return errNotReadYet
	}
}

// due reports whether a read should start.
func (e *skuEntry) due() bool {
	switch {
	case e.reading:
		return false
	case e.readAt.IsZero():
		return errors.Is(e.state.err, errNotReadYet)
	default:
		return e.state.err != nil || time.Since(e.readAt) >= refreshAfter
	}
}

// startRead starts a SKU's read, unless another request just has. It returns a copy of the entry.
func (c *RedisCatalog) startRead(key skuKey) skuEntry {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.skus[key]
	if e == nil {
		e = &skuEntry{state: skuState{err: c.refusal(key)}}
		if !e.due() {
			return *e
		}
		c.add(key, e)
		c.unproven++
	}
	if !e.due() {
		return *e
	}
	wait, endWait := context.WithTimeout(context.Background(), catalogTimeout)
	e.reading = true
	if e.state.err != nil || time.Since(e.readAt) >= staleAfter {
		e.ready = wait.Done()
	}
	known, notBefore := e.state, e.readAt.Add(rereadPause)
	go func() {
		defer endWait()
		time.Sleep(time.Until(notBefore))
		c.finishRead(key, e, c.read(key, known))
	}()
	return *e
}

// read returns the SKU's new state. It keeps unproven SKUs within their limits.
func (c *RedisCatalog) read(key skuKey, known skuState) skuState {
	activity, _ := c.activity(key.activityID)
	r := skuReader{lanes: c.lanes, keys: c.keyspace(), activity: activity, skuID: key.skuID, searches: c.searches, retentions: &c.retentions}
	if known.proven {
		return r.read(known)
	}
	c.probeSlots <- struct{}{}
	defer func() { <-c.probeSlots }()
	if !c.probes.take(1) {
		return skuState{err: errTooManyUnknown}
	}
	state := r.read(known)
	if state.proven {
		c.probes.refund(1)
	}
	return state
}

func (c *RedisCatalog) finishRead(key skuKey, e *skuEntry, state skuState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if state.proven && !e.state.proven {
		c.unproven--
	}
	state.proven = state.proven || e.state.proven // [RedisCatalog.expect] may have run during the read
	if state.err != nil {
		state.registered = e.state.registered
	}
	readAt := time.Now()
	*e = skuEntry{state: state, readAt: readAt}
	if state.proven {
		return
	}
	time.AfterFunc(keepUnproven, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if !e.reading && !e.state.proven && e.readAt.Equal(readAt) {
			delete(c.skus, key)
			c.unproven--
		}
	})
}

// mismatches counts the SKUs that cannot be sold because Redis has no bucket count for them.
func (c *RedisCatalog) mismatches() map[string]int {
	c.mu.RLock()
	defer c.mu.RUnlock()
	counts := map[string]int{mismatchBuckets: 0}
	for _, e := range c.skus {
		if errors.Is(e.state.err, errNoBucketCount) {
			counts[mismatchBuckets]++
		}
	}
	return counts
}
