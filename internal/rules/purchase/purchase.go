// Package purchase tells who reserved what, from a reservation's claim and orders. Staff may edit an order, but its
// unit and its Redis keys stay with the reservation, where the buyer's retries and lookups read them.
package purchase

import (
	"cmp"
	"slices"

	"github.com/seckill/reconciler/reservation"
)

// Of returns the record's order as it was reserved. Among several, an active one comes first, then one with an unknown
// status. Without an order, only the claim's user and scope are set.
func Of(record reservation.Record) reservation.Order {
	o := reservation.Order{Version: -1, Bucket: -1}
	if len(record.Orders) > 0 {
		o = slices.MaxFunc(record.Orders, func(a, b reservation.Order) int { return cmp.Compare(rank(a), rank(b)) })
	}
	if claim := record.Claim; claim != nil && (claim.Outcome == reservation.OutcomeOrder || len(record.Orders) == 0) {
		o.ActivityID = cmp.Or(claim.ActivityID, o.ActivityID)
		o.SKUID = cmp.Or(claim.SKUID, o.SKUID)
		o.UserID = cmp.Or(claim.UserID, o.UserID)
		o.Version = KnownOr(claim.Version, o.Version)
		o.Bucket = KnownOr(claim.Bucket, o.Bucket)
	}
	if home, edited := record.EditedFrom(); edited {
		o.ActivityID, o.SKUID, o.Version, o.Bucket = home.ActivityID, home.SKUID, home.Version, home.Bucket
	}
	return o
}

func rank(o reservation.Order) int {
	switch {
	case o.Active:
		return 2
	case !o.StatusKnown:
		return 1
	default:
		return 0
	}
}

// KnownOr returns a version or bucket number, or the fallback if the shop's tables lack it.
func KnownOr(number, fallback int64) int64 {
	if number < 0 {
		return fallback
	}
	return number
}
