package apitypes

import (
	"cmp"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/sales/skulist"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/texts"
)

// Offer is a version whose buyers a creation affects.
type Offer struct {
	ActivityID      string              `json:"activity_id"`
	SKUID           string              `json:"sku_id"`
	ActivityVersion int64               `json:"activity_version"`
	Total           int64               `json:"total"`
	Buckets         int64               `json:"buckets"`
	StartsAt        time.Time           `json:"starts_at"`
	EndsAt          time.Time           `json:"ends_at"`
	Before          stores.Availability `json:"before"`
	After           stores.Availability `json:"after"`
}

// Creation is what the creation of a version does to buyers, in JSON.
type Creation struct {
	Schema    int      `json:"schema"`
	DryRun    bool     `json:"dry_run"`
	AlreadySo bool     `json:"already_so"` // the versions existed as described
	Versions  []Offer  `json:"versions"`
	Changes   []string `json:"changes,omitempty"` // of a replacement
	Mistakes  []string `json:"mistakes"`
	Warnings  []string `json:"warnings,omitempty"` // the command prints them to standard error
	List      *SKUList `json:"list,omitempty"`
}

// SKUList says how a SKU list was read. A column is named by its header, or else by its position.
type SKUList struct {
	SKUColumn   string `json:"sku_column"`
	UnitsColumn string `json:"units_column"` // "none" if all SKUs have the default
	Units       int64  `json:"total_units"`
}

// OfSKUList is nil unless the SKUs came from a list.
func OfSKUList(l skulist.List) *SKUList {
	if len(l.Columns) == 0 {
		return nil
	}
	return &SKUList{l.SKUColumn.Selector, cmp.Or(l.UnitsColumn.Selector, skulist.NoUnits), l.Units()}
}

// OfCreation converts a preview.
func OfCreation(p sales.Creation, list skulist.List, dryRun bool) Creation {
	c := Creation{
		Schema: 1, DryRun: dryRun, AlreadySo: p.AlreadySo, Changes: texts.InEnglish(p.Changes),
		Mistakes: NonNil(texts.InEnglish(slices.Concat(p.Mistakes, p.Slips))), List: OfSKUList(list),
	}
	for _, o := range p.Offers {
		v := o.Version
		c.Versions = append(c.Versions, Offer{v.ActivityID, v.SKUID, v.Version, v.Total, v.Buckets, v.StartsAt.UTC(), v.EndsAt.UTC(), o.Before, o.After})
	}
	return c
}

// Rescheduled is a version's times before and after a change, in JSON.
type Rescheduled struct {
	Schema          int       `json:"schema"`
	DryRun          bool      `json:"dry_run"`
	AlreadySo       bool      `json:"already_so"`
	ActivityID      string    `json:"activity_id"`
	SKUID           string    `json:"sku_id"`
	ActivityVersion int64     `json:"activity_version"`
	StartsAt        time.Time `json:"starts_at"`
	EndsAt          time.Time `json:"ends_at"`
	StartsAtBefore  time.Time `json:"starts_at_before"`
	EndsAtBefore    time.Time `json:"ends_at_before"`
	Warnings        []string  `json:"warnings,omitempty"`
}

// OfRescheduled converts a change of times.
func OfRescheduled(plan sales.Rescheduled, dryRun bool) Rescheduled {
	before, after := plan.Before, plan.After
	return Rescheduled{
		1, dryRun, plan.AlreadySo, after.ActivityID, after.SKUID, after.Version,
		after.StartsAt, after.EndsAt, before.StartsAt, before.EndsAt, texts.InEnglish(plan.Slips),
	}
}

// Adjusted is a change of stock in JSON.
type Adjusted struct {
	Schema    int        `json:"schema"`
	ID        string     `json:"id"`
	DryRun    bool       `json:"dry_run"`
	Repeated  bool       `json:"repeated"`
	Units     int64      `json:"units"`
	Total     int64      `json:"total"`
	Available int64      `json:"available"`
	Withheld  int64      `json:"withheld"`
	OwnStock  bool       `json:"own_stock_table"`
	Transfers []Transfer `json:"transfers"`
}

// OfAdjusted converts a change of stock. Transfers that are only planned have no id and no state.
func OfAdjusted(done sales.Adjusted, dryRun bool) Adjusted {
	transfers := make([]Transfer, len(done.Rows))
	for i, t := range done.Rows {
		if dryRun && !done.Repeated {
			t.ID, t.State = "", ""
		}
		transfers[i] = OfTransfer(t)
	}
	return Adjusted{1, done.ID, dryRun, done.Repeated, done.Units, done.Total, done.Available, done.Withheld, done.OwnStock, transfers}
}

// Scope is a registered scope in JSON.
type Scope struct {
	ActivityID      string     `json:"activity_id"`
	SKUID           string     `json:"sku_id"`
	ActivityVersion int64      `json:"activity_version"`
	BucketID        int64      `json:"bucket_id"`
	State           string     `json:"state"` // as the registry has it
	Initial         int64      `json:"initial"`
	Added           int64      `json:"added"` // by stock adjustments; not part of initial and total
	Withdrawn       int64      `json:"withdrawn"`
	Total           int64      `json:"total"`   // of the whole version
	Buckets         int64      `json:"buckets"` // of the whole version
	StartsAt        time.Time  `json:"starts_at"`
	EndsAt          time.Time  `json:"ends_at"`
	RetentionUntil  time.Time  `json:"retention_until"`
	ConfirmedAt     *time.Time `json:"confirmed_at"`
	Hold            *Hold      `json:"hold"`
}

// Hold keeps workers from a scope.
type Hold struct {
	By     string    `json:"by"`
	Reason string    `json:"reason"`
	At     time.Time `json:"at"`
}

// OfScope is a registered scope.
func OfScope(r pgstore.RegisteredScope) Scope {
	v := Scope{
		ActivityID: r.Scope.ActivityID, SKUID: r.Scope.SKUID, ActivityVersion: r.Scope.Version, BucketID: r.Scope.Bucket,
		State: r.State, Initial: r.Initial, Added: r.Added, Withdrawn: r.Withdrawn, Total: r.Total, Buckets: r.Buckets,
		StartsAt: r.StartsAt, EndsAt: r.EndsAt, RetentionUntil: r.RetentionUntil, ConfirmedAt: OrNull(r.ConfirmedAt),
	}
	if r.Hold != nil {
		v.Hold = &Hold{By: r.Hold.By, Reason: r.Hold.Reason, At: r.Hold.At}
	}
	return v
}

// LiveScope is a scope with its numbers in Redis.
type LiveScope struct {
	Scope
	Redis *ScopeNumbers `json:"redis"` // null: see error
	Error string        `json:"error,omitempty"`
}

// ScopeNumbers are the live numbers of a scope.
type ScopeNumbers struct {
	State             string `json:"state"`
	Initial           int64  `json:"initial"`
	Available         int64  `json:"available"`
	Reserved          int64  `json:"reserved"`
	ReleasedTotal     int64  `json:"released_total"`
	ReturnedTotal     int64  `json:"returned_total"`
	SendPending       int64  `json:"send_pending"`
	ReservationExpiry int64  `json:"reservation_expiry"`
}

// OfLiveScope is a registered scope with what Redis says of it, or why it says
// nothing.
func OfLiveScope(r pgstore.RegisteredScope, s redisstore.Snapshot) LiveScope {
	v := LiveScope{Scope: OfScope(r)}
	switch {
	case s.Err != nil:
		v.Error = "unreadable: " + s.Err.Error()
	case !s.Configured() && r.EndedAndDrained():
		v.Error = "drained: the sale has ended, and Redis no longer has it"
	case !s.Configured():
		v.Error = "config_missing: Redis holds no complete meta and stock"
	default:
		v.Redis = &ScopeNumbers{
			State: string(s.State), Initial: s.Initial, Available: s.Available, Reserved: s.Reserved,
			ReleasedTotal: max(s.ReleasedTotal, 0), ReturnedTotal: s.ReturnedTotal, SendPending: s.Pending, ReservationExpiry: s.Expiry,
		}
	}
	return v
}
