package stockcount

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/reservation"
)

// The sources whose reads can fail.
const (
	SourceRedis    = "redis"
	SourcePostgres = "postgres"
)

// Failure says why a source could not be read.
type Failure struct{ Source, Reason string }

// SKUReading is what was read of a SKU.
type SKUReading struct {
	SKU    SKU
	Scopes []*ScopeReading // in the order of the registry
	ByName map[reservation.Scope]*ScopeReading

	OrdersRead         bool         // all orders of the SKU were counted
	Unregistered       []OrderCount // orders of versions and buckets that are not registered
	UnregisteredUnread Failure      // why the search for unregistered versions failed

	Versionless bool      // Redis had to be asked for the versions of orders
	others      []Version // in Redis and not registered; looked for only if orders name no version
	ordersSince time.Time // see [SKUReading.SkipPastOrders]

	fittingRounds map[int64]bool // see [SKUReading.ordersFit]

	// Orders has the orders of each scope of the counted versions, also where Redis has nothing to set against them.
	// They are of the same snapshot as the stock rows.
	Orders map[reservation.Scope]OrderCount

	evidence  map[int64]ledger.Evidence // of the snapshot in which each version was last counted
	StockView bool                      // stock_evidence exists; set only if a counted version has no row there

	StockUnread error // an [ErrStockUnknown]: the orders were counted, but no unit may move

	wanted  []string                      // reservations whose records each count reads
	Records map[string]reservation.Record // theirs, of the same snapshot as the stock rows
}

// NewReading returns a reading without scopes.
func NewReading(sku SKU) *SKUReading {
	return &SKUReading{
		SKU: sku, ByName: map[reservation.Scope]*ScopeReading{}, Orders: map[reservation.Scope]OrderCount{}, evidence: map[int64]ledger.Evidence{},
	}
}

// Add adds a scope that is to be read.
func (k *SKUReading) Add(s *ScopeReading) { k.Scopes, k.ByName[s.Scope] = append(k.Scopes, s), s }

// FailUnregistered records the first reason why the search for unregistered versions failed. The registered scopes are still
// compared.
func (k *SKUReading) FailUnregistered(source string, err error) {
	k.UnregisteredUnread = cmp.Or(k.UnregisteredUnread, Failure{source, err.Error()})
}

// ScopeReading is what one round read of a scope.
type ScopeReading struct {
	Scope     reservation.Scope
	Version   Version
	Bucket    reservation.Bucket
	Asked     bool // has a row in the report
	Full      bool // to be read in this round
	Sibling   bool // only its stock is read, for the version's sum
	Abandoned bool // Redis has lost it, and it is closed or drained, so nothing of it is compared with Redis

	Owner *reservation.OwnerChange // of an imported version, shared by its buckets

	Stock       *Stock // the newest, nil when it was not read
	State       string // of meta
	RetentionMS int64
	NowMS       int64
	Malformed   string // why the stock cannot be used
	Missing     []string
	Failures    []Failure
	InMotion    bool // the numbers changed while they were read
	wentBack    bool // they changed as only a failover changes them, so the count is void

	Counted   bool // the numbers below are there
	Active    int64
	Cancelled int64
	Unknown   int64 // orders of a status that the view does not map
	Holding   int64 // inactive orders whose reservation holds a unit
	Accepted  int64 // what accepted differences add to the orders that hold a unit here
	Met       int64 // orders that are still in reservation_expiry
	Lo, Hi    int64 // the deviation lies between, both included
	Presumed  int64 // reserved units without an order that were taken out of it unseen, as those of archived orders

	Unplaced       Unplaced // left out of these numbers
	UnplacedInWalk Unplaced

	SoldCompared bool // the counter of the version's sold units was there
	FreeOnly     bool // the stock view showed the free units instead

	// Stranded is how many units the cancelled orders of a rolled version can still hold. Redis may show more, because
	// a unit that has moved to a later version keeps its reservation.
	Stranded *int64
}

// Fail makes the scope incomplete. It keeps the first reason of each source, as one line.
func (s *ScopeReading) Fail(source, reason string) {
	if !slices.ContainsFunc(s.Failures, func(f Failure) bool { return f.Source == source }) {
		s.Failures = append(s.Failures, Failure{source, strings.Join(strings.Fields(reason), " ")})
	}
}

// Failed reports whether a source could not be read.
func (s *ScopeReading) Failed() bool { return len(s.Failures) > 0 }

// FailedInPostgres reports whether any of the SKU's reads from PostgreSQL has failed.
func (k *SKUReading) FailedInPostgres() bool {
	return k.UnregisteredUnread.Source == SourcePostgres || slices.ContainsFunc(k.Scopes, func(s *ScopeReading) bool {
		return slices.ContainsFunc(s.Failures, func(f Failure) bool { return f.Source == SourcePostgres })
	})
}

// Deviation returns the certain part of the deviation: the value of the range nearest to zero.
func (s *ScopeReading) Deviation() int64 {
	return max(s.Lo, min(s.Hi, 0))
}

// Closed reports whether the version is closed, by either side.
func (s *ScopeReading) Closed() bool { return s.State == "CLOSED" || s.Bucket.State == "CLOSED" }

// Differs reports whether the numbers have changed between two readings.
func (s *ScopeReading) Differs(later *ScopeReading) bool {
	return (s.Stock != nil && later.Stock != nil && *s.Stock != *later.Stock) ||
		(s.Counted && later.Counted && (s.Active != later.Active || s.Cancelled != later.Cancelled))
}

// take keeps the newest stock, and notes whether it changed.
func (s *ScopeReading) take(stock Stock) {
	if s.Stock != nil && *s.Stock != stock {
		s.InMotion = true
	}
	s.Stock = &stock
}

// inexact reports whether another count could tell the deviation better.
func (s *ScopeReading) inexact() bool { return !s.Failed() && (s.wentBack || s.Counted && s.Lo < s.Hi) }

func names(scopes []*ScopeReading) []reservation.Scope {
	out := make([]reservation.Scope, len(scopes))
	for i, s := range scopes {
		out[i] = s.Scope
	}
	return out
}

// FailAll makes the scopes incomplete.
func FailAll(scopes []*ScopeReading, source string, err error) {
	for _, s := range scopes {
		s.Fail(source, err.Error())
	}
}

// Readable returns the scopes that have not failed.
func Readable(scopes []*ScopeReading) []*ScopeReading {
	return slices.DeleteFunc(slices.Clone(scopes), (*ScopeReading).Failed)
}
