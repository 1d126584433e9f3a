package reselling

import (
	"slices"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// Reason says why a cancelled order still holds its unit.
type Reason string

// The reasons. Those that open a task are also its cause.
const (
	ReasonDue           Reason = "due" // nothing forbids the return, but this pass only looks
	ReasonGrace         Reason = "grace"
	ReasonStatusLags    Reason = "status_lags"
	ReasonUnclear       Reason = "unclear_order"
	ReasonNoVersion     Reason = "no_version"
	ReasonSoldAbove     Reason = "sold_above_orders" // the counter has not followed the cancellations
	ReasonShopHasFewer  Reason = "shop_has_fewer"    // the target has no room for it
	ReasonNoStockRow    Reason = "no_stock_row"
	ReasonUnknownStatus Reason = reservation.CauseUnknownOrderStatus
	ReasonUnreadable    Reason = "bucket_unreadable"
	ReasonShort         Reason = "bucket_short"
	ReasonWithdrawal    Reason = "withdrawal_waits"
	ReasonHeld          Reason = "scope_held"
	ReasonCounted       Reason = "being_counted"
	ReasonHalted        Reason = "halted"
	ReasonMaxReturn     Reason = "max_return"
	ReasonRefused       Reason = "redis_refused"
)

// Wait is the cancelled orders of one scope that wait for one reason.
type Wait struct {
	Scope  reservation.Scope
	Reason Reason
	Detail string
	IDs    []string
}

// Why puts the reason into words.
func (w Wait) Why() texts.Text {
	return texts.Clauses(texts.Named(texts.Cause(string(w.Reason)), string(w.Reason)), texts.Sample(w.Detail))
}

// Outcome is the result of a pass. After an error it covers only what could be read.
type Outcome struct {
	Returned []reservation.Ref
	Waiting  []Wait
	Err      error

	Served             int   // orders that waited for a unit, and got an available one
	Withheld, Restored int64 // units
}

// addChanges adds what another sweep has changed.
func (o Outcome) addChanges(other Outcome) Outcome {
	o.Returned = slices.Concat(o.Returned, other.Returned)
	o.Served += other.Served
	o.Withheld += other.Withheld
	o.Restored += other.Restored

	return o
}

// Count returns how many orders wait for one of the reasons, or for any if none is given.
func (o Outcome) Count(reasons ...Reason) (n int) {
	for _, w := range o.Waiting {
		if len(reasons) == 0 || slices.Contains(reasons, w.Reason) {
			n += len(w.IDs)
		}
	}
	return n
}

// appendWait records that an order waits, together with the others of its scope that wait for the same.
func appendWait(waits []Wait, m reservation.Member, reason Reason, detail string) []Wait {
	for i, w := range waits {
		if w.Scope == m.Scope && w.Reason == reason && w.Detail == detail {
			waits[i].IDs = append(waits[i].IDs, m.ID)
			return waits
		}
	}

	return append(waits, Wait{Scope: m.Scope, Reason: reason, Detail: detail, IDs: []string{m.ID}})
}
