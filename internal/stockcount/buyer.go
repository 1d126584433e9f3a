package stockcount

import (
	"cmp"

	"github.com/seckill/reconciler/reservation"
)

// WithBuyer returns an order under the user who reserved it, if its claim names one. Staff may have given the order to
// another user since, but the reservation's keys belong to the buyer, whose retries and lookups read them.
func WithBuyer(order reservation.Order, claim *reservation.Claim) reservation.Order {
	if claim != nil {
		order.UserID = cmp.Or(claim.UserID, order.UserID)
	}
	return order
}
