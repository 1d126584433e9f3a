package lua

import "github.com/seckill/reconciler/reservation"

var returnUnit = load("return")

// ReturnCode is the code of a reply of return.lua.
type ReturnCode int64

// The codes of return.lua.
const (
	ReturnReturned      ReturnCode = 0
	ReturnNotFound      ReturnCode = 2
	ReturnNotReturnable ReturnCode = 3
	ReturnInvariant     ReturnCode = 4
	ReturnIDConflict    ReturnCode = 5
	ReturnChanged       ReturnCode = 6
)

var returnCodes = map[ReturnCode]string{
	ReturnReturned: "RETURNED", ReturnNotFound: "NOT_FOUND", ReturnNotReturnable: "NOT_RETURNABLE",
	ReturnInvariant: "INVARIANT", ReturnIDConflict: "ID_CONFLICT", ReturnChanged: "CHANGED",
}

func (c ReturnCode) String() string { return codeText(returnCodes, c) }

// ReturnArgs are the arguments of return.lua. All come from the hash, which must be read before PostgreSQL.
type ReturnArgs struct {
	ReservationID string
	RequestID     string
	UserID        string
	UpdatedAtMS   int64
}

// ReturnReply is the reply of return.lua.
type ReturnReply struct {
	Code          ReturnCode
	Available     int64 // after the call, or [Missing]
	MarkerDeleted bool
	Status        reservation.Status // after the call; "" when there is none
}

// Return gives back the unit of a cancelled order and deletes its reservation (docs/operate/stock.md).
func (b *Batch) Return(scope reservation.Scope, a ReturnArgs) *Result[ReturnReply] {
	keys := []string{
		b.keys.Stock(scope), b.keys.Request(scope, a.RequestID), b.keys.User(scope, a.UserID), b.keys.Reservation(scope, a.ReservationID),
		b.keys.Index(scope, reservation.SendPending), b.keys.Index(scope, reservation.ReservationExpiry), b.keys.SoldOut(scope),
	}
	return enqueue(b, returnUnit, scope, keys, []any{a.ReservationID, decimal(a.UpdatedAtMS)}, 4, func(v *values) ReturnReply {
		return ReturnReply{Code: code(v, returnCodes), Available: v.number(1), MarkerDeleted: v.flag(2), Status: v.status(3)}
	})
}
