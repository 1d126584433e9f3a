package reconcile

import (
	"context"

	"github.com/seckill/reconciler/reservation"
)

// Members is the Redis side of the set checks. Each reply has its own error.
type Members interface {
	// MemberStates reads reservations with all that belongs to them.
	MemberStates(ctx context.Context, queries []MemberQuery) []MemberState
	// ResultPages reads one page of a request shard for each request, with the
	// promise of ExpiryPages.
	ResultPages(ctx context.Context, requests []ShardRequest) []ShardReply
	// OwnResults reads the result of each reservation's own request: the one
	// that the query names, or else its hash. It is "" if there is none or the read failed.
	OwnResults(ctx context.Context, queries []MemberQuery) []string
	// Results reads single request results again; one that is gone has no value.
	Results(ctx context.Context, results []RequestResult) []ResultReply
	// IndexPages reads one page of an index for each request, with the promise
	// of ExpiryPages.
	IndexPages(ctx context.Context, index reservation.Index, requests []PageRequest) []PageReply
	// Immortal lists each scope's keys that never expire, except those of its reservations.
	Immortal(ctx context.Context, scopes []reservation.Scope) []FieldsReply
}

// ShardRequest asks for a page of a request shard.
type ShardRequest struct {
	Scope  reservation.Scope
	Shard  int
	Cursor Cursor
	Limit  int // about so many results
}

// ShardReply is a page of a request shard, and the cursor of the next one.
type ShardReply struct {
	Results []RequestResult
	Cursor  Cursor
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
	// OrderPage returns up to limit reservation ids of a SKU's orders.
	// They follow the id after, in the database's sort order. A shorter page is the last one.
	OrderPage(ctx context.Context, activityID, skuID, after string, limit int) ([]string, error)
	// Records reads claim and orders of each reservation in one statement. Ids
	// with neither are absent from the map.
	Records(ctx context.Context, ids []string) (map[string]reservation.Record, error)
}

// OrderRows is an optional part of [Claims]. It saves a deep pass from reading each record twice.
type OrderRows interface {
	// OrderRows is OrderPage with each row's request, user, version and bucket. The limit counts rows, and an
	// order may have several.
	OrderRows(ctx context.Context, activityID, skuID, after string, limit int) ([]Order, error)
}

// ShardSizes is an optional part of [Members]. It saves a walk over a small scope from scanning empty shards.
type ShardSizes interface {
	// ShardSizes counts the results in each request shard of a scope. It is nil if any shard could not be counted.
	ShardSizes(ctx context.Context, scope reservation.Scope) []int
}

// ScannedMembers is an optional part of [Members]. It saves a deep pass from reading each request result twice.
type ScannedMembers interface {
	// ScannedStates is MemberStates for a caller that has just read the results of the queries' requests.
	// A result is read again if it is "", or if the hash names another request.
	ScannedStates(ctx context.Context, queries []MemberQuery, results []string) []MemberState
}
