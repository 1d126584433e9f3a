package lua

import (
	"cmp"

	"github.com/seckill/reconciler/reservation"
)

var reserve = load("reserve")

// ReserveCode is the code of a reply of reserve.lua.
type ReserveCode int64

// The codes of reserve.lua. ReserveReply.Status says more where one
// code has several reasons.
const (
	ReserveAccepted              ReserveCode = 0
	ReserveUserAlreadyReserved   ReserveCode = 10
	ReserveActivityNotStarted    ReserveCode = 11
	ReserveActivityEnded         ReserveCode = 12
	ReserveActivityNotActive     ReserveCode = 13
	ReserveVersionMismatch       ReserveCode = 14
	ReserveSoldOut               ReserveCode = 15
	ReserveRequestIDConflict     ReserveCode = 16
	ReserveConfigMissing         ReserveCode = 17
	ReserveReservationIDConflict ReserveCode = 18
	ReserveInvariantViolation    ReserveCode = 19
	ReserveBadArgument           ReserveCode = 20
)

var reserveCodes = map[ReserveCode]string{
	ReserveAccepted: "ACCEPTED", ReserveUserAlreadyReserved: "USER_ALREADY_RESERVED",
	ReserveActivityNotStarted: "ACTIVITY_NOT_STARTED", ReserveActivityEnded: "ACTIVITY_ENDED",
	ReserveActivityNotActive: "ACTIVITY_NOT_ACTIVE", ReserveVersionMismatch: "VERSION_MISMATCH",
	ReserveSoldOut: "SOLD_OUT", ReserveRequestIDConflict: "REQUEST_ID_CONFLICT",
	ReserveConfigMissing: "CONFIG_MISSING", ReserveReservationIDConflict: "RESERVATION_ID_CONFLICT",
	ReserveInvariantViolation: "INVARIANT_VIOLATION", ReserveBadArgument: "BAD_ARGUMENT",
}

func (c ReserveCode) String() string { return codeText(reserveCodes, c) }

// ReserveArgs are the arguments of reserve.lua.
type ReserveArgs struct {
	RequestID     string
	ReservationID string
	UserID        string
	MessageID     string
	TTLMS         int64 // milliseconds until the reservation is due for a check
	SchemaVersion int64
	NowMS         int64
	Extra         reservation.OwnFields // stored with a new reservation
	Version       int64                 // on sale, if that is not the scope's: a new request then gets VERSION_MISMATCH
}

// ReserveReply is the reply of reserve.lua.
type ReserveReply struct {
	Code          ReserveCode
	ReservationID string // of the user's live reservation for codes 0 and 10, else ""
	Remaining     int64  // available after the call, or [Missing]
	Status        string // QUEUED, the current status of a rebuilt result, or the reason
	Replay        bool   // the kept result of an earlier call, not a new one
}

// Reserve takes one unit of the scope's stock for a user.
func (b *Batch) Reserve(scope reservation.Scope, a ReserveArgs) *Result[ReserveReply] {
	keys, argv := b.reserveCall(scope, a)
	if a.Extra == "" {
		return enqueue(b, reserve, scope, keys, argv, 5, reserveReply)
	}
	return enqueue(b, reserve, scope, keys, a.withOptional(argv), anyLength, func(v *values) ReserveReply { return timedReserveReply(v).ReserveReply })
}

// TimedReserveReply is the reply of [Batch.ReserveTimed]. The times are 0 unless the call made the reservation.
type TimedReserveReply struct {
	ReserveReply
	ReservedAtMS int64
	ExpiresAtMS  int64
}

// ReserveTimed is [Batch.Reserve], and also returns the times of a new reservation, which its message needs.
func (b *Batch) ReserveTimed(scope reservation.Scope, a ReserveArgs) *Result[TimedReserveReply] {
	keys, argv := b.reserveCall(scope, a)
	return enqueue(b, reserve, scope, keys, a.withOptional(argv), anyLength, timedReserveReply)
}

// withOptional appends the optional arguments.
func (a ReserveArgs) withOptional(argv []any) []any {
	argv = append(argv, "times")
	for name, value := range a.Extra.All() {
		argv = append(argv, name, value)
	}
	return argv
}

func timedReserveReply(v *values) TimedReserveReply {
	if len(v.all) == 7 {
		return TimedReserveReply{reserveReply(v), v.number(5), v.number(6)}
	}
	*v = *newValues(v.all, 5)
	return TimedReserveReply{ReserveReply: reserveReply(v)}
}

func (b *Batch) reserveCall(scope reservation.Scope, a ReserveArgs) (keys []string, argv []any) {
	keys = []string{
		b.keys.Meta(scope), b.keys.Stock(scope), b.keys.Request(scope, a.RequestID), b.keys.User(scope, a.UserID),
		b.keys.Reservation(scope, a.ReservationID), b.keys.Index(scope, reservation.SendPending),
		b.keys.Index(scope, reservation.ReservationExpiry), b.keys.SoldOut(scope),
	}
	argv = append(make([]any, 0, 12), // with room for the optional argument
		a.RequestID, a.ReservationID, scope.ActivityID, scope.SKUID, a.UserID, decimal(cmp.Or(a.Version, scope.Version)),
		decimal(a.TTLMS), decimal(a.SchemaVersion), decimal(scope.Bucket), a.MessageID, decimal(a.NowMS),
	)
	return keys, argv
}

func reserveReply(v *values) ReserveReply {
	r := ReserveReply{
		Code: code(v, reserveCodes), ReservationID: v.text(1), Remaining: v.integer(2),
		Status: v.text(3), Replay: v.flag(4),
	}
	if v.err == nil && r.Remaining < Missing {
		v.fail(2, "a number or -1")
	}
	return r
}
