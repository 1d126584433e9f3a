package reconcile

import "github.com/seckill/reconciler/internal/counting"

// Package [counting] describes these types in full.
type (
	// Registry lists what was ever allocated and registered.
	Registry = counting.Registry
	// SKU is a SKU of an activity as the registry has it.
	SKU = counting.SKU
	// Version is one activity version of a SKU.
	Version = counting.Version
	// Bucket is a registered bucket.
	Bucket = counting.Bucket

	// Stocks is the Redis side of the quick checks.
	Stocks = counting.Stocks
	// Stock is a scope's numbers at one instant.
	Stock = counting.Stock
	// StockReply is a scope's stock, or why it could not be read.
	StockReply = counting.StockReply
	// FieldsReply names what is missing.
	FieldsReply = counting.FieldsReply
	// UnregisteredReply names bucket 0 of each version that is not registered.
	UnregisteredReply = counting.UnregisteredReply
	// PageRequest asks for a page of a scope's reservation_expiry.
	PageRequest = counting.PageRequest
	// PageReply is a page of an index, and the cursor of the next one.
	PageReply = counting.PageReply
	// Cursor is a position in the scan of one key.
	Cursor = counting.Cursor
	// ServersChangeError means that a key changed servers too often to be scanned completely.
	ServersChangeError = counting.ServersChangeError
	// Ref names a reservation.
	Ref = counting.Ref
	// HeldReply says what a reservation's hash shows.
	HeldReply = counting.HeldReply
	// MemberQuery names a reservation.
	MemberQuery = counting.MemberQuery
	// MemberState is what Redis holds of a reservation.
	MemberState = counting.MemberState

	// Orders is the PostgreSQL side.
	Orders = counting.Orders
	// Frozen is a snapshot of the orders.
	Frozen = counting.Frozen
	// OrderWalk says which orders [Frozen].Walk gives.
	OrderWalk = counting.OrderWalk
	// OrderCount counts the orders that name a version and a bucket.
	OrderCount = counting.OrderCount
	// OrderStatus is what an order's status means.
	OrderStatus = counting.OrderStatus
	// Order is an order as far as counting it needs.
	Order = counting.Order
	// SoldCounter is a row of seckill.stock_evidence: the shop's own counter, which it changes in the transaction that creates an order.
	SoldCounter = counting.SoldCounter
	// Authority knows whether this PostgreSQL is the one that decides (docs/operate/postgres.md).
	Authority = counting.Authority
	// Placer keeps the versions of orders in their claims.
	Placer = counting.Placer
)

// Missing stands for a number that is not there.
const Missing = counting.Missing

// The statuses of an order.
const (
	OrderUnknown   = counting.OrderUnknown
	OrderActive    = counting.OrderActive
	OrderCancelled = counting.OrderCancelled
)
