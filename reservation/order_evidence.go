package reservation

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// OrderState is what PostgreSQL knows of a reservation.
type OrderState string

// The states of the order side. The zero value counts as [OrderUnknown].
const (
	OrderExists        OrderState = "ORDER"         // an order, active or cancelled, or a claim for one
	OrderRejected      OrderState = "REJECTED"      // the consumer refused to create one, permanently
	OrderFenced        OrderState = "FENCED"        // none can be created any more
	OrderNone          OrderState = "NONE"          // neither claim nor order
	OrderUnknown       OrderState = "UNKNOWN"       // not read: error, timeout
	OrderContradictory OrderState = "CONTRADICTORY" // the two sides exclude each other: an operator decides
)

// Outcome is the outcome of a claim.
type Outcome string

// The outcomes of a claim: whoever inserts first wins, and it never changes.
const (
	OutcomeOrder    Outcome = "ORDER"
	OutcomeRejected Outcome = "REJECTED"
	OutcomeFenced   Outcome = "FENCED"
)

// Claim is the row of reservation_claim. Absent columns are empty, or −1 for
// Version and Bucket.
type Claim struct {
	Outcome    Outcome
	ActivityID string
	SKUID      string
	Version    int64
	Bucket     int64
	UserID     string
	OrderID    string
	Reason     string
	ClaimedBy  string
	ClaimedAt  time.Time
	// FreshRejection is read only for gateways. A failover may still lose such a claim, and only Redis could restore it.
	FreshRejection bool
}

// Order is one order of order_evidence, all its lines taken together. Version
// and Bucket are −1 where the adopter's tables have no such column.
type Order struct {
	OrderID     string
	RequestID   string
	ActivityID  string
	SKUID       string
	Version     int64
	Bucket      int64
	UserID      string
	Active      bool
	StatusKnown bool // false when active is NULL: held and reported, never guessed
	CreatedAt   time.Time
}

// Record is what one statement read from PostgreSQL for a reservation.
type Record struct {
	Claim  *Claim
	Orders []Order       // one per order_id
	Edit   *AcceptedEdit // nil: nobody has accepted an edit of its order
}

// read reports whether PostgreSQL gave a usable answer.
func (s OrderState) read() bool {
	return s == OrderExists || s == OrderRejected || s == OrderFenced || s == OrderNone
}

// OrderEvidence is an [OrderState] with the details that tasks and explanations show.
type OrderEvidence struct {
	State   OrderState
	OrderID string // of the order, or of the claim for it
	Active  bool   // false: cancelled; an inactive order is still an order
	Cause   string // names the contradiction, the failure, or order_without_claim
	Reason  string // the claim's reason, for FENCED and REJECTED
}

// Supersedes reports whether the order's number differs from one that a claim or a hash noted
// earlier. The order's own number wins.
func (e OrderEvidence) Supersedes(noted string) bool {
	return e.State == OrderExists && e.OrderID != "" && noted != "" && noted != e.OrderID
}

// Causes of contradictions; each is the kind of the task that it opens.
const (
	CauseOrderMissing       = "order_missing"        // claim ORDER without an order row
	CauseOrderAfterFence    = "order_after_fence"    // an order beside FENCED or REJECTED
	CauseDuplicateOrder     = "duplicate_order"      // two orders at once under one reservation
	CauseOrderScopeMismatch = "order_scope_mismatch" // order or claim of another scope or user
	CauseUnknownOrderStatus = "unknown_order_status" // a status that the view does not map
	CauseOrderWithoutClaim  = "order_without_claim"  // no contradiction: reported beside ORDER
)

// UnknownOrders is the evidence of a read that failed.
func UnknownOrders(cause string) OrderEvidence {
	return OrderEvidence{State: OrderUnknown, Cause: cause}
}

// ClassifyOrders turns a reservation's claim and orders into evidence. FENCED and REJECTED count
// whatever scope they name, since no order can be created under that id. If the hash is gone,
// userID is empty and only the scope is compared.
func ClassifyOrders(s Scope, userID string, record Record) OrderEvidence {
	if cause := record.contradiction(s, userID); cause != "" {
		e := OrderEvidence{State: OrderContradictory, Cause: cause}
		if len(record.Orders) > 0 {
			e.OrderID, e.Active = record.Orders[0].OrderID, record.Orders[0].Active
		} else if record.Claim != nil {
			e.OrderID = record.Claim.OrderID
		}
		return e
	}
	switch claim := record.Claim; {
	case len(record.Orders) > 0:
		e := OrderEvidence{State: OrderExists, OrderID: record.Orders[0].OrderID, Active: record.Orders[0].Active}
		if claim == nil {
			e.Cause = CauseOrderWithoutClaim
		}
		return e
	case claim == nil:
		return OrderEvidence{State: OrderNone}
	case claim.Outcome == OutcomeRejected:
		return OrderEvidence{State: OrderRejected, Reason: claim.Reason}
	default:
		return OrderEvidence{State: OrderFenced, Reason: claim.Reason}
	}
}

// contradiction returns the cause if claim and orders do not fit together, or "".
func (record Record) contradiction(s Scope, userID string) string {
	claim, orders := record.Claim, record.Orders
	ordered := claim != nil && claim.Outcome == OutcomeOrder
	switch {
	case len(orders) > 1:
		return CauseDuplicateOrder
	case claim != nil && !claim.Outcome.known():
		return CauseUnknownOrderStatus
	case claim != nil && !ordered && len(orders) > 0:
		return CauseOrderAfterFence
	case ordered && len(orders) == 0:
		return CauseOrderMissing
	case len(orders) == 0:
		return ""
	default:
		return record.orderContradiction(s, userID)
	}
}

// orderContradiction names what is wrong with the one order of a reservation of s.
func (record Record) orderContradiction(s Scope, userID string) string {
	o := record.Orders[0]
	switch home, accepted := record.EditedFrom(); {
	case !record.belongs(s, userID) && (!accepted || home != s):
		return CauseOrderScopeMismatch
	case !o.StatusKnown:
		return CauseUnknownOrderStatus
	default:
		return ""
	}
}

// belongs reports whether the one order and its claim are those of a reservation of s.
func (record Record) belongs(s Scope, userID string) bool {
	o, claim := record.Orders[0], record.Claim
	if claim == nil {
		return o.belongs(s, userID)
	}
	// Where only the user tells the bucket, an order with a new owner would pass for a lost reservation of another one.
	if userID == "" && o.UserID != "" && o.Bucket < 0 && claim.Bucket < 0 {
		userID = claim.UserID
	}
	return o.belongs(s, userID) && claim.belongs(s, userID)
}

func (o Outcome) known() bool {
	return o == OutcomeOrder || o == OutcomeRejected || o == OutcomeFenced
}

func (o Order) belongs(s Scope, userID string) bool {
	return sameScope(s, o.ActivityID, o.SKUID, o.Version, o.Bucket) && (userID == "" || o.UserID == userID)
}

func (c Claim) belongs(s Scope, userID string) bool {
	return sameScope(s, c.ActivityID, c.SKUID, c.Version, c.Bucket) && (userID == "" || c.UserID == "" || c.UserID == userID)
}

// sameScope reports whether a row belongs to s. Columns that the row lacks match anything.
func sameScope(s Scope, activityID, skuID string, version, bucket int64) bool {
	return (activityID == "" || activityID == s.ActivityID) &&
		(skuID == "" || skuID == s.SKUID) &&
		(version < 0 || version == s.Version) &&
		(bucket < 0 || bucket == s.Bucket)
}

// Mismatch is a field in which an order or a claim differs from its reservation.
type Mismatch struct {
	Row   string // "order" or "claim"
	Field string
	// The values of the reservation and of the row. They are empty for user_id, which must not be shown.
	Reserved, Found string
}

// Mismatches explains [CauseOrderScopeMismatch] for a reservation of that scope and user.
func (record Record) Mismatches(s Scope, userID string) (all []Mismatch) {
	compare := func(row string, found Scope, otherUser bool) {
		add := func(field string, named bool, reserved, found string) {
			if named && reserved != found {
				all = append(all, Mismatch{row, field, reserved, found})
			}
		}
		add("activity_id", found.ActivityID != "", s.ActivityID, found.ActivityID)
		add("sku_id", found.SKUID != "", s.SKUID, found.SKUID)
		add("activity_version", found.Version >= 0, strconv.FormatInt(s.Version, 10), strconv.FormatInt(found.Version, 10))
		add("bucket_id", found.Bucket >= 0, strconv.FormatInt(s.Bucket, 10), strconv.FormatInt(found.Bucket, 10))
		if userID != "" && otherUser {
			all = append(all, Mismatch{Row: row, Field: "user_id"})
		}
	}
	for _, o := range record.Orders {
		compare("order", Scope{o.ActivityID, o.SKUID, o.Version, o.Bucket}, o.UserID != userID)
	}
	// A claim is usually a copy of its order, and would only repeat the differences.
	if c := record.Claim; c != nil && c.Outcome == OutcomeOrder && len(all) == 0 {
		compare("claim", Scope{c.ActivityID, c.SKUID, c.Version, c.Bucket}, c.UserID != "" && c.UserID != userID)
	}
	return all
}

// AcceptedEdit records that staff gave an order another owner, SKU, version or bucket, and that an operator has
// accepted it. The order's unit stays with its reservation.
type AcceptedEdit struct {
	Home   Scope  // of the reservation
	Digest string // [Record.OwnerDigest] at that time
}

// OwnerDigest identifies whose the orders are and which scopes they name, without showing a user. Paying,
// cancelling and renumbering do not change it.
func (record Record) OwnerDigest() string {
	return record.digest("", func(o Order) string {
		return fmt.Sprintf("%q %q %d %d %q", o.ActivityID, o.SKUID, o.Version, o.Bucket, o.UserID)
	})
}

// Digest identifies the claim's outcome and the orders, with their numbers and statuses.
func (record Record) Digest() string {
	var outcome Outcome
	if record.Claim != nil {
		outcome = record.Claim.Outcome
	}
	return record.digest(string(outcome)+record.OwnerDigest(), func(o Order) string {
		return fmt.Sprintf("%q %t %t", o.OrderID, o.Active, o.StatusKnown)
	})
}

func (record Record) digest(head string, line func(Order) string) string {
	lines := make([]string, len(record.Orders))
	for i, o := range record.Orders {
		lines[i] = line(o)
	}
	slices.Sort(lines)
	sum := sha256.Sum256([]byte(head + "\n" + strings.Join(lines, "\n")))
	return hex.EncodeToString(sum[:16])
}

// EditedFrom returns the scope of the reservation if its order is still as it was when its edit was accepted.
func (record Record) EditedFrom() (home Scope, accepted bool) {
	if record.Edit == nil || record.Edit.Digest != record.OwnerDigest() {
		return Scope{}, false
	}
	return record.Edit.Home, true
}

// FenceRequest asks that no order can be created for a reservation any more.
type FenceRequest struct {
	ID    string
	Scope Scope
	// OnlyIfFull leaves the reservation undecided unless its version has as many active orders as its quota.
	OnlyIfFull bool
}

// FenceResult is the claim in force after a fence was tried.
type FenceResult struct {
	ID      string
	Known   bool // false: not decided, ask again later
	Won     bool // the fence was set now; false: another claim was there before
	Outcome Outcome
	OrderID string // of a claim ORDER
}
