package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/reservation"
)

// Sale is what a gateway has to know of one version of one SKU. None of it
// changes within a version (spec §2).
type Sale struct {
	ActivityID string
	SKUID      string
	Version    int64
	Buckets    int64  // 0 counts as 1
	Secret     []byte // HMAC key of the reservation ids, pinned per activity version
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

// ScopeOf is the one bucket that a user has for the whole version.
func (s Sale) ScopeOf(userID string) reservation.Scope {
	return s.scope(reservation.BucketOf(s.ActivityID, s.SKUID, userID, s.Buckets))
}

// ReservationID is the id that a request's reservation has, made or not.
func (s Sale) ReservationID(userID, requestID string) string {
	return reservation.NewID(s.Secret, s.ActivityID, s.SKUID, userID, requestID)
}

// ErrNotOnSale says that a gateway knows of no sale of a SKU.
var ErrNotOnSale = errors.New("not on sale")

// ScopeSource tells a gateway which version of a SKU is on sale now, over how
// many buckets. It is asked for every request and must answer from memory:
// nothing of the hot path reads current_version. An error that is not
// [ErrNotOnSale] means that it cannot tell now.
//
// One that is a [VersionSource], too, lets [Gateway.Lookup] find what was reserved
// or ordered in earlier versions.
type ScopeSource interface {
	Sale(activityID, skuID string) (Sale, error)
}

// VersionSource tells which versions of a SKU there are or were, in the order in
// which they are to be looked through. It answers from memory.
type VersionSource interface {
	Versions(activityID, skuID string) []Sale
}

// Catalog is a [ScopeSource] and [VersionSource] of sales that the gateway was told of, by its
// configuration or its control plane. An activity with several versions sells
// the one that [Catalog.Use] or [Catalog.Refresh] named last; with a single one,
// that. It is safe for concurrent use.
type Catalog struct {
	mu       sync.RWMutex
	sales    map[saleKey]Sale
	versions map[string][]int64 // by activity, the newest first
	current  map[string]int64   // by activity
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

// Replace makes sales all that is known. Versions that were in force stay so if
// they are among them. With an error nothing is replaced. Keep a version that was
// rolled until nobody asks for its orders any more.
//
// Two versions of an activity may not have one secret: a request that is repeated
// after the roll would get the reservation_id that it had before, and the order
// of one version would be taken for that of the other.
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
		known[saleKey{s.ActivityID, s.SKUID, s.Version}] = s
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

// Use puts a version of an activity, all its SKUs, in force. One that is not in
// the catalog takes the activity off sale: an old version must not be sold on.
func (c *Catalog) Use(activityID string, version int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.current[activityID] = version
}

// Sale is part of [ScopeSource].
func (c *Catalog) Sale(activityID, skuID string) (Sale, error) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	version, decided := c.current[activityID]
	s, known := c.sales[saleKey{activityID, skuID, version}]
	if !decided || !known {
		return Sale{}, fmt.Errorf("SKU %s of activity %s: %w", skuID, activityID, ErrNotOnSale)
	}
	return s, nil
}

// Versions is part of [VersionSource]: the version on sale, then the newest first.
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

func (c *Catalog) activities() []string {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return slices.Collect(maps.Keys(c.versions))
}

// Refresh reads current_version of every activity in the catalog, which the
// control plane writes last when it creates or rolls a version, and puts it in
// force. What cannot be read stays as it is, and is in the error.
func (c *Catalog) Refresh(ctx context.Context, rdb redis.UniversalClient) error {
	activities := c.activities()
	if len(activities) == 0 {
		return nil
	}
	pipe := rdb.Pipeline()
	reads := make([]*redis.StringCmd, len(activities))
	for i, activity := range activities {
		reads[i] = pipe.Get(ctx, reservation.CurrentVersionKey(activity))
	}
	_, _ = pipe.Exec(ctx) // each command has its own error
	var errs []error
	for i, read := range reads {
		text, err := read.Result()
		if err == nil {
			var version int64
			if version, err = reservation.ParseNumber(text); err == nil {
				c.Use(activities[i], version)
				continue
			}
		}
		errs = append(errs, fmt.Errorf("read %s: %w", reservation.CurrentVersionKey(activities[i]), err))
	}
	if len(errs) > 0 {
		lookAgain(ctx, rdb)
	}
	return errors.Join(errs...)
}

// Follow refreshes the catalog now and then at every interval until ctx ends.
// failed, which may be nil, is told of what could not be read.
func (c *Catalog) Follow(ctx context.Context, rdb redis.UniversalClient, every time.Duration, failed func(error)) {
	ticker := time.NewTicker(every)
	defer ticker.Stop()
	for {
		bound, cancel := context.WithTimeout(ctx, every)
		err := c.Refresh(bound, rdb)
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
