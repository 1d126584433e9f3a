package lua

import (
	"strconv"
	"time"

	"github.com/seckill/reconciler/reservation"
)

var scanPage = loadReadOnly("scan_page")

// ScanKind is what kind of key is scanned.
type ScanKind string

// The kinds of keys.
const (
	ScanHash      ScanKind = "HSCAN"
	ScanSortedSet ScanKind = "ZSCAN"
	ScanKeys      ScanKind = "SCAN" // the names that match a pattern
)

// ScanPageArgs asks for a page of a key. Cursor is 0, or comes from the previous page of the same server process.
type ScanPageArgs struct {
	Key    string // one of the scope's, or a pattern with its hash tag
	Kind   ScanKind
	Cursor uint64
	Count  int // a hint; at least 1
}

// ScanPageReply is the reply of scan_page.lua.
type ScanPageReply struct {
	Server string   // run_id of the answering process, the only one in which Cursor is valid
	Cursor uint64   // of the next page; 0: this was the last
	Items  []string // field, value, … of a hash; member, score, … of a sorted set; or names of keys
}

// ScanPage reads a page of a hash, a sorted set or the scope's key names. It never writes.
func (b *Batch) ScanPage(scope reservation.Scope, a ScanPageArgs) *Result[ScanPageReply] {
	argv := []any{string(a.Kind), strconv.FormatUint(a.Cursor, 10), strconv.Itoa(max(a.Count, 1))}
	keys := []string{a.Key}
	if a.Kind == ScanKeys {
		keys = append(keys, b.keys.Stock(scope))
	}
	result := enqueue(b, scanPage, scope, keys, argv, 3, func(v *values) ScanPageReply {
		return ScanPageReply{Server: v.text(0), Cursor: v.cursor(1), Items: v.texts(2)}
	})
	elements := a.Count
	if a.Cursor == 0 {
		elements /= 4 // most keys are smaller than their first page
	}
	b.calls[len(b.calls)-1].cost += time.Duration(elements) * time.Microsecond
	return result
}
