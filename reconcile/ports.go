package reconcile

import (
	"context"

	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// Members is the Redis side of the set checks. Each reply has its own error.
type Members interface {
	// MemberStates reads reservations with all that belongs to them.
	MemberStates(ctx context.Context, queries []stockcount.MemberQuery) []stockcount.MemberState
	// ResultPages reads one page of a request shard for each request, with the
	// guarantee of ExpiryPages.
	ResultPages(ctx context.Context, requests []ShardRequest) []ShardReply
	// OwnResults reads the result of each reservation's own request: the one
	// that the query names, or else its hash. It is "" if there is none or the read failed.
	OwnResults(ctx context.Context, queries []stockcount.MemberQuery) []string
	// Results reads single request results again; one that is gone has no value.
	Results(ctx context.Context, results []RequestResult) []ResultReply
	// IndexPages reads one page of an index for each request, with the promise
	// of ExpiryPages.
	IndexPages(ctx context.Context, index reservation.Index, requests []stockcount.PageRequest) []stockcount.PageReply
	// Immortal lists each scope's keys that never expire, except those of its reservations.
	Immortal(ctx context.Context, scopes []reservation.Scope) []stockcount.FieldsReply
	// ScannedStates is MemberStates for a caller that has just read the results of the queries' requests.
	// A result is read again if it is "", or if the hash names another request.
	ScannedStates(ctx context.Context, queries []stockcount.MemberQuery, results []string) []stockcount.MemberState
	// ShardSizesOfAll counts the results in each shard of each scope. A scope's are nil if any could not be counted.
	ShardSizesOfAll(ctx context.Context, scopes []reservation.Scope) [][]int
}

// ShardRequest asks for a page of a request shard.
type ShardRequest struct {
	Scope  reservation.Scope
	Shard  int
	Cursor stockcount.Cursor
	Limit  int // about so many results
}

// ShardReply is a page of a request shard, and the cursor of the next one.
type ShardReply struct {
	Results []RequestResult
	Cursor  stockcount.Cursor
	Err     error
}

// RequestResult is one field of a request shard.
type RequestResult struct {
	Scope     reservation.Scope
	Shard     int
	RequestID string
	Value     string
}

// ResultReply is a request result that was read again.
type ResultReply struct {
	RequestResult
	Err error
}

// Claims is the PostgreSQL side of the set checks.
type Claims interface {
	// OrderRows returns up to limit rows of a SKU's orders, of which an order may have several. They follow the
	// reservation id after, in the database's sort order. A shorter page is the last one.
	OrderRows(ctx context.Context, activityID, skuID, after string, limit int) ([]stockcount.Order, error)
	// Records reads claim and orders of each reservation in one statement. Ids
	// with neither are absent from the map.
	Records(ctx context.Context, ids []string) (map[string]reservation.Record, error)
}

// Mender changes Redis. Each script is idempotent and checks its precondition itself. Each reply has its own
// error.
type Mender interface {
	// Apply runs the effects, each chain in its order.
	Apply(ctx context.Context, chains [][]reservation.Effect) [][]reservation.Applied
	// RestoreOrders rebuilds reservations from their orders.
	RestoreOrders(ctx context.Context, requests []reservation.RestoreRequest) []reservation.RestoreReply
	// MarkUsers points the user keys at reservations, if they are still
	// those that were seen.
	MarkUsers(ctx context.Context, requests []reservation.MarkRequest) []reservation.MarkReply
	// PublishAvailable tells gateways that units came free.
	PublishAvailable(ctx context.Context, scopes []reservation.Scope) error
}

// Guard says what may be changed now.
type Guard interface {
	unitWaits

	// MayMoveStock is an error while nothing may be released in these scopes: the order trigger
	// is not in place, or PostgreSQL is not the one it was.
	MayMoveStock(ctx context.Context, scopes []reservation.Scope) error
	// MayRelease is an error during a halt that stops releases, but no other move of stock.
	MayRelease(ctx context.Context) error
	// MayChange is an error while the mode is observe: it may be switched while a
	// run goes on, and is asked before every page.
	MayChange(ctx context.Context) error
	// HeldScopes are those that an operator holds: nothing changes them.
	HeldScopes(ctx context.Context) ([]reservation.Scope, error)
	// Refence claims RELEASED reservations as FENCED again.
	Refence(ctx context.Context, requests []reservation.FenceRequest) ([]reservation.FenceResult, error)
	// AfterRelease tells which reservations of a bucket a task order_after_release may cover.
	// Their request results prove no deduction.
	AfterRelease(ctx context.Context, scope reservation.Scope) (concerns func(id string) bool, _ error)
	// RecreatedOrders returns the reservations whose lost order was recreated by an approved resend.
	RecreatedOrders(ctx context.Context, v reservation.VersionID) (map[string]bool, error)
	// CorrectOrderNumbers gives each claim the one number that the view shows
	// under its reservation. It returns the ids whose claims it changed.
	CorrectOrderNumbers(ctx context.Context, reservationIDs []string) ([]string, error)
	// NumbersMostlyDiffer reports whether most of a sample of the version's orders have another number than Redis has.
	// No repair then overwrites a number, unless [Options.Checks] names order_renumbered.
	NumbersMostlyDiffer(ctx context.Context, v reservation.VersionID) (bool, error)
}

// unitWaits is the part of a [Guard] that records which orders wait for a unit.
type unitWaits interface {
	// NoteOrdersWithoutUnit records the orders for which no unit is left, so that they get the next ones that come free.
	NoteOrdersWithoutUnit(ctx context.Context, refs []reservation.Ref, actor string) error
	// NoteLatePayments records that orders which were paid after their unit had been resold have just begun to wait for a unit.
	NoteLatePayments(ctx context.Context, refs []reservation.Ref, actor string) error
	// RecentLatePayments lists the recorded orders that are not overdue yet.
	RecentLatePayments(ctx context.Context) ([]reservation.Ref, error)
}

// Mover moves units between the buckets of a version.
type Mover interface {
	// FinishTransfers drives the transfers of the scopes' versions. With fill it may use units of other buckets.
	FinishTransfers(ctx context.Context, scopes []reservation.Scope, fill bool) error
	// FillDeficit moves up to units from other buckets into the scope, and returns how many it moved.
	FillDeficit(ctx context.Context, scope reservation.Scope, units int64) (int64, error)
}

// Trail is the audit trail of repairs.
type Trail interface {
	// NoteRepairs adds an entry for each repair to the audit trail: all, or none.
	NoteRepairs(ctx context.Context, notes []RepairNote) error
}

// RepairStage tells the two entries of a repair apart.
type RepairStage string

// Nothing is changed before the first entry is stored. A first entry without a second marks an interrupted
// repair.
const (
	RepairStarted RepairStage = "repair_started"
	RepairEnded   RepairStage = "repair_ended"
)

// RepairNote is one entry of the audit trail.
type RepairNote struct {
	Stage   RepairStage
	Actor   string // RepairOptions.Actor
	RunID   string
	Check   string
	Scope   reservation.Scope
	Subject string
	Why     string // the finding
	Outcome string // RepairEnded only: state and detail
	Before  map[string]any
	After   map[string]any // RepairEnded only
}
