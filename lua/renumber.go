package lua

import "github.com/seckill/reconciler/reservation"

var renumber = load("renumber")

// RenumberCode is the code of a reply of renumber.lua.
type RenumberCode int64

// The codes of renumber.lua.
const (
	RenumberRenumbered        RenumberCode = 0
	RenumberAlreadyRenumbered RenumberCode = 1
	RenumberNotFound          RenumberCode = 2
	RenumberOrderChanged      RenumberCode = 3
	RenumberIDConflict        RenumberCode = 4
)

var renumberCodes = map[RenumberCode]string{
	RenumberRenumbered: "RENUMBERED", RenumberAlreadyRenumbered: "ALREADY_RENUMBERED", RenumberNotFound: "NOT_FOUND",
	RenumberOrderChanged: "ORDER_CHANGED", RenumberIDConflict: "ID_CONFLICT",
}

func (c RenumberCode) String() string { return codeText(renumberCodes, c) }

// RenumberArgs are the arguments of renumber.lua.
type RenumberArgs struct {
	ReservationID string
	Seen          string // the order_id that was read from the hash
	OrderID       string // empty if the order is lost
}

// RenumberReply is the reply of renumber.lua.
type RenumberReply struct {
	Code   RenumberCode
	Status reservation.Status // "" when the hash is gone
}

// Renumber replaces a reservation's order_id, if it is still the one that was seen.
func (b *Batch) Renumber(scope reservation.Scope, a RenumberArgs) *Result[RenumberReply] {
	keys := []string{b.keys.Reservation(scope, a.ReservationID)}
	return enqueue(b, renumber, scope, keys, []any{a.ReservationID, a.Seen, a.OrderID}, 2, func(v *values) RenumberReply {
		return RenumberReply{Code: code(v, renumberCodes), Status: v.status(1)}
	})
}
