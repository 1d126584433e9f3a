package reconcile

import "github.com/seckill/reconciler/internal/counting"

// Registry lists the sales. Package [counting] describes all types of this file.
type (
	Registry = counting.Registry
	SKU      = counting.SKU
	Version  = counting.Version
	Bucket   = counting.Bucket
)

// Stocks is the Redis side of the quick checks.
type (
	Stocks             = counting.Stocks
	Stock              = counting.Stock
	StockReply         = counting.StockReply
	FieldsReply        = counting.FieldsReply
	UnregisteredReply  = counting.UnregisteredReply
	PageRequest        = counting.PageRequest
	PageReply          = counting.PageReply
	Cursor             = counting.Cursor
	ServersChangeError = counting.ServersChangeError
	Ref                = counting.Ref
	HeldReply          = counting.HeldReply
	MemberQuery        = counting.MemberQuery
	MemberState        = counting.MemberState
)

// Orders is the PostgreSQL side.
type (
	Orders      = counting.Orders
	Frozen      = counting.Frozen
	OrderWalk   = counting.OrderWalk
	OrderCount  = counting.OrderCount
	OrderStatus = counting.OrderStatus
	Order       = counting.Order
	SoldCounter = counting.SoldCounter
	Authority   = counting.Authority
	Placer      = counting.Placer
)

// Missing stands for a number that is not there.
const Missing = counting.Missing

// The statuses of an order.
const (
	OrderUnknown   = counting.OrderUnknown
	OrderActive    = counting.OrderActive
	OrderCancelled = counting.OrderCancelled
)
