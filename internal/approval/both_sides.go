package approval

import (
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
)

// explained are the kinds without a provably safe action. Their proposals only show the evidence.
var explained = []string{
	"restore_impossible", reconcile.CheckDeficit, reconcile.CheckOrderCreatedWithoutOrder, reconcile.CheckOrderAfterFence,
	reconcile.CheckOrderMissing, reconcile.CheckOrderWithoutClaim, reconcile.CheckDuplicateOrder, reconcile.CheckOrderScopeMismatch,
	reconcile.CheckUnknownOrderStatus, reconcile.CheckMalformedReservation, reconcile.CheckUserMarkerMismatch,
}

// bothSides shows what Redis and PostgreSQL hold, and where they differ.
func (s subject) bothSides() texts.Text {
	if s.Malformed != nil {
		return texts.Cause(s.Malformed.Error())
	}
	var orders []string
	for _, o := range s.record.Orders {
		orders = append(orders, o.OrderID)
	}
	slices.Sort(orders)
	var claim string
	if c := s.record.Claim; c != nil {
		claim = strings.TrimSpace(string(c.Outcome) + " " + c.OrderID)
	}
	return texts.Clauses(texts.Mismatches(s.Member, s.record), texts.Say("approval.both_sides",
		"status", orNone(s.Reservation.Status), "order", orNone(s.Reservation.OrderID), "claim", orNone(claim), "orders", orNone(strings.Join(orders, ", "))))
}
