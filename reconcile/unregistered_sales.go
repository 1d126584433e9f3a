package reconcile

import (
	"fmt"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// UnregisteredSale is a version that Redis holds and the registry lacks. Nothing of it was compared.
type UnregisteredSale struct {
	ActivityID string `json:"activity_id"`
	SKUID      string `json:"sku_id"`
	Version    int64  `json:"activity_version"`
	Buckets    int64  `json:"buckets"`            // 0: not counted
	Ours       bool   `json:"ours"`               // this database has an order for one of its reservations
	NotOurs    string `json:"not_ours,omitempty"` // NoOrderHere or OtherPostgres
}

// Why a sale is not taken for ours.
const (
	NoOrderHere   = "no_order_here"
	OtherPostgres = "other_postgres" // its note names another server
)

// VersionID names the sale.
func (s UnregisteredSale) VersionID() reservation.VersionID {
	return reservation.VersionID{ActivityID: s.ActivityID, SKUID: s.SKUID, Version: s.Version}
}

// maxUnregistered bounds the list of a report, since a shared Redis may hold any number of sales.
const maxUnregistered = 100

// NoteUnregistered lists unregistered sales, of which ours must come first. unsearched says why there may be more,
// or is nil. The verdict stays as it is.
func (r *Report) NoteUnregistered(sales []UnregisteredSale, unsearched error) {
	r.Unregistered = sales[:min(len(sales), maxUnregistered)]
	r.UnregisteredOmitted = len(sales) - len(r.Unregistered)
	if unsearched != nil {
		r.UnregisteredUnsearched = oneLine(unsearched.Error())
	}
}

// RequireRegistered makes the report incomplete if it lists a sale of ours, or if the search for them has failed.
func (r *Report) RequireRegistered(failure error) {
	for _, sale := range r.Unregistered {
		if sale.Ours {
			r.Incomplete = append(r.Incomplete, Incomplete{
				Source: SourcePostgres, Scope: new(jsonScope(sale.VersionID().Scope(0))), ofSKU: true,
				Reason: "the sale has orders here and is not registered, so it was not compared: run `reconciler scope import --all`",
			})
		}
	}
	if failure != nil {
		r.Incomplete = append(r.Incomplete, Incomplete{Source: SourcePostgres, Reason: oneLine(fmt.Sprint("cannot look for unregistered sales: ", failure))})
	}
	r.finish(time.Now())
}
