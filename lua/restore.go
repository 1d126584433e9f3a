package lua

import "github.com/seckill/reconciler/reservation"

var restore = load("restore")

// RestoreCode is the code of a reply of restore.lua.
type RestoreCode int64

// The codes of restore.lua.
const (
	RestoreWithUnit   RestoreCode = 0
	RestoreExists     RestoreCode = 1
	RestoreHashOnly   RestoreCode = 2
	RestoreDeficit    RestoreCode = 3
	RestoreNoSibling  RestoreCode = 4
	RestoreInvariant  RestoreCode = 5
	RestoreIDConflict RestoreCode = 6
	RestoreRefused    RestoreCode = 7
	RestoreResultOnly RestoreCode = 8
)

var restoreCodes = map[RestoreCode]string{
	RestoreWithUnit: "RESTORED_WITH_UNIT", RestoreExists: "EXISTS", RestoreHashOnly: "RESTORED_HASH_ONLY",
	RestoreDeficit: "DEFICIT", RestoreNoSibling: "NO_SIBLING", RestoreInvariant: "INVARIANT",
	RestoreIDConflict: "ID_CONFLICT", RestoreRefused: "REFUSED", RestoreResultOnly: "RESULT_ONLY",
}

func (c RestoreCode) String() string { return codeText(restoreCodes, c) }

// RestoreMode says what PostgreSQL knows of the order.
type RestoreMode string

// The modes of restore.lua.
const (
	RestoreActive    RestoreMode = "active"    // the order counts
	RestoreCounted   RestoreMode = "counted"   // the same, and reserved still has its unit: takes one only after a return
	RestoreCancelled RestoreMode = "cancelled" // hash only, and only with a sibling
	RestoreOperator  RestoreMode = "operator"  // approved: RELEASED → ORDER_CREATED, taking a unit
	RestoreReleased  RestoreMode = "released"  // approved: hash only, as RELEASED unless something proves a deducted unit
	RestoreWaiting   RestoreMode = "waiting"   // the order counts, but no unit is left: only its request result
	RestoreReturned  RestoreMode = "returned"  // the order is cancelled and holds no unit: only its request result
)

// RestoreArgs are the arguments of restore.lua.
type RestoreArgs struct {
	ReservationID string
	RequestID     string
	UserID        string
	MessageID     string
	OrderID       string
	ReservedAtMS  int64
	ExpiresAtMS   int64
	SchemaVersion int64
	Mode          RestoreMode
	NowMS         int64
}

// RestoreReply is the reply of restore.lua.
type RestoreReply struct {
	Code           RestoreCode
	PreviousMarker string             // the user key before the call; "" for none
	Available      int64              // after the call, or [Missing]
	Status         reservation.Status // after the call; "" when there is none
}

// Restore rebuilds a reservation that has an order and that Redis has lost. One with an open order_after_release
// finding needs [RestoreReleased]: its request result outlived the release and would pass as proof of a deducted unit.
func (b *Batch) Restore(scope reservation.Scope, a RestoreArgs) *Result[RestoreReply] {
	keys := []string{
		b.keys.Meta(scope), b.keys.Stock(scope), b.keys.Request(scope, a.RequestID), b.keys.User(scope, a.UserID),
		b.keys.Reservation(scope, a.ReservationID), b.keys.Index(scope, reservation.SendPending),
		b.keys.Index(scope, reservation.ReservationExpiry), b.keys.SoldOut(scope),
	}
	argv := []any{
		a.ReservationID, a.RequestID, a.UserID, scope.ActivityID, scope.SKUID, decimal(scope.Version),
		decimal(scope.Bucket), a.MessageID, a.OrderID, decimal(a.ReservedAtMS), decimal(a.ExpiresAtMS),
		decimal(a.SchemaVersion), string(a.Mode), decimal(a.NowMS),
	}
	return enqueue(b, restore, scope, keys, argv, 4, func(v *values) RestoreReply {
		return RestoreReply{
			Code: code(v, restoreCodes), PreviousMarker: v.text(1), Available: v.number(2), Status: v.status(3),
		}
	})
}
