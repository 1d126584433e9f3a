package lua

import "github.com/seckill/reconciler/reservation"

var unconfirm = load("unconfirm")

// UnconfirmCode is the code of a reply of unconfirm.lua.
type UnconfirmCode int64

// The codes of unconfirm.lua.
const (
	UnconfirmDone         UnconfirmCode = 0
	UnconfirmNotFound     UnconfirmCode = 2
	UnconfirmNotConfirmed UnconfirmCode = 3
	UnconfirmIDConflict   UnconfirmCode = 4
)

var unconfirmCodes = map[UnconfirmCode]string{
	UnconfirmDone: "UNCONFIRMED", UnconfirmNotFound: "NOT_FOUND", UnconfirmNotConfirmed: "NOT_CONFIRMED", UnconfirmIDConflict: "ID_CONFLICT",
}

func (c UnconfirmCode) String() string { return codeText(unconfirmCodes, c) }

// UnconfirmArgs are the arguments of unconfirm.lua.
type UnconfirmArgs struct {
	ReservationID string
	NowMS         int64
}

// UnconfirmReply is the reply of unconfirm.lua.
type UnconfirmReply struct {
	Code   UnconfirmCode
	Status reservation.Status // after the call; "" when there is none
}

// Unconfirm makes an ORDER_CREATED reservation RELEASE_PENDING, because PostgreSQL has lost its order. An operator has
// approved it and the claim is FENCED or REJECTED.
func (b *Batch) Unconfirm(scope reservation.Scope, a UnconfirmArgs) *Result[UnconfirmReply] {
	keys := []string{b.keys.Stock(scope), b.keys.Reservation(scope, a.ReservationID), b.keys.Index(scope, reservation.ReservationExpiry)}
	return enqueue(b, unconfirm, scope, keys, []any{a.ReservationID, decimal(a.NowMS)}, 2, func(v *values) UnconfirmReply {
		return UnconfirmReply{Code: code(v, unconfirmCodes), Status: v.status(1)}
	})
}
