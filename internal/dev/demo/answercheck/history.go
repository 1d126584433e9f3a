// Package answercheck verifies that buyers were told the truth. It compares the answers that their apps recorded with
// the shop's orders, and with what operators and faults did meanwhile.
//
// It does no I/O and imports nothing from the product, so it cannot share the product's mistakes.
package answercheck

import (
	"fmt"
	"slices"
	"time"
)

// History is the input of [Check]. Request ids are unique within it.
type History struct {
	Clicks  []Click
	Orders  []Order // at the end of the run, cancelled ones included
	Reasons []Reason
	Excuses []Excuse
	// SlowPostgres lists the periods in which PostgreSQL was slow or down, or a gateway was still connecting to it.
	SlowPostgres []Period
}

// Click is one request id of one buyer, with every answer about it in order. That includes the answers to a reloaded
// page, which no longer knows the request id.
type Click struct {
	ActivityID, SKUID, UserID, RequestID string
	Answers                              []Answer
	// Visits are the buyer's later lookups by user, which may be about any of the buyer's clicks.
	Visits []Answer
}

// Call is what an app asks of a gateway.
type Call string

// The calls.
const (
	Buy    Call = "buy"    // the first attempt
	Repeat Call = "repeat" // the same request, marked as a retry
	Poll   Call = "poll"   // a lookup by request id
	Follow Call = "follow" // a lookup by the reservation id that a second click was told
	Find   Call = "find"   // a lookup by the user alone

	Loop     Call = "loop"      // a call of /v1/buy
	LoopPoll Call = "loop poll" // one that follows QUEUED
)

// InLoop reports whether the call is one of /v1/buy.
func (c Call) InLoop() bool { return c == Loop || c == LoopPoll }

// NextLoopCall names the click's next call of /v1/buy.
func (c Click) NextLoopCall() Call {
	if c.Last().Code == Queued {
		return LoopPoll
	}

	return Loop
}

// IsLookup reports whether the call only asks, and must not buy.
func (c Call) IsLookup() bool { return c == Poll || c == Follow || c == Find || c == LoopPoll }

// What the gateway service can tell an app to do next.
const (
	NextPoll   = "poll"
	NextRepeat = "repeat"
	NextStop   = "stop"
)

// The answers that are not refusals.
const (
	Busy           = "SYSTEM_BUSY"
	Queued         = "QUEUED"
	OrderCreated   = "ORDER_CREATED"
	OrderCancelled = "ORDER_CANCELLED"
	NotFound       = "NOT_FOUND"
	Releasing      = "RELEASING"
	Released       = "RELEASED"
)

// Some refusals. Every code that is not listed above is one too.
const (
	AlreadyReserved = "USER_ALREADY_RESERVED"
	Ended           = "ACTIVITY_ENDED"
	NotActive       = "ACTIVITY_NOT_ACTIVE"
	NotOnSale       = "NOT_ON_SALE"
	SoldOut         = "SOLD_OUT"
)

// Answer is a gateway's response to one call.
type Answer struct {
	Call         Call
	Gateway      string
	Asked, Heard time.Time
	Code         string
	Final        bool   // the code is the click's outcome
	Next         string // empty if the gateway leaves the next step to the app
	// ReservationID and OrderID are empty if the response does not name them.
	ReservationID, OrderID string
}

// Accepted reports whether the answer says that the click holds a unit.
func (a Answer) Accepted() bool { return a.Code == Queued || a.Code == OrderCreated }

// Refused reports whether the answer turns the request away.
func (a Answer) Refused() bool {
	return !slices.Contains([]string{Busy, Queued, OrderCreated, OrderCancelled, NotFound, Releasing, Released}, a.Code)
}

func (a Answer) String() string {
	took := a.Heard.Sub(a.Asked).Round(time.Millisecond)

	return fmt.Sprintf("%s %s at %s: %s after %s", a.Heard.Format("15:04:05.000"), a.Call, a.Gateway, a.Code, took)
}

// Order is a committed order.
type Order struct {
	ID, ReservationID, RequestID string
	Active                       bool // not cancelled
	// Committed is when the consumer saw the commit, by the clock of the apps. If it is zero, no answer counts as late.
	Committed time.Time
	// Cancelled is when the shop saw its cancellation commit; zero if that is unknown.
	Cancelled time.Time
	// Obsolete is since when it has been both cancelled and of an earlier round; zero if it is not.
	Obsolete time.Time
}

// Period is a span of time that includes its ends. A zero time leaves that end open.
type Period struct{ From, Until time.Time }

func (p Period) overlaps(from, until time.Time) bool {
	return !until.Before(p.From) && (p.Until.IsZero() || !from.After(p.Until))
}

// Reason is a legitimate ground for a refusal, such as an operator's pause, a roll, or the end of the stock.
type Reason struct {
	Period
	Code              string
	ActivityID, SKUID string // empty: any
}

// Excuse says that something unpreventable happened to one request. It covers only the listed answers, heard within
// its period, and only for the rules that its cause can break.
type Excuse struct {
	Period
	RequestID string
	Cause     Cause
	Codes     []string
	Calls     []Call // empty: any
}

// Cause is why a false or missing answer is not the product's fault.
type Cause string

// The causes. All but the last are among the known limitations.
const (
	RedisLostWrite    Cause = "redis_lost_write"    // in a failover, or by starting from a snapshot
	PostgresLostWrite Cause = "postgres_lost_write" // in a restore
	Redelivered       Cause = "redelivered"         // a message arrived again after a rebuild had finished
	LateAttempt       Cause = "late_attempt"        // it reached Redis after its retry was answered
	OutcomeChanged    Cause = "outcome_changed"     // later, by the shop or an operator
	NotDue            Cause = "not_due"             // the run ended before an answer was due, or the sale expired and no store can tell
)

var breakable = map[Cause][]Rule{
	RedisLostWrite:    {NoFalseDenial, OneUnit, NoBaselessRefusal},
	PostgresLostWrite: {NoFalseDenial, NoFalseOrder},
	Redelivered:       {NoFalseDenial, OneUnit},
	LateAttempt:       {NoFalseDenial, OneUnit},
	OutcomeChanged:    {NoFalseDenial, NoFalseOrder},
	NotDue:            {FinalAnswer},
}

func (e Excuse) covers(rule Rule, a Answer) bool {
	if len(e.Calls) > 0 && !slices.Contains(e.Calls, a.Call) {
		return false
	}

	return slices.Contains(breakable[e.Cause], rule) && slices.Contains(e.Codes, a.Code) && e.overlaps(a.Asked, a.Heard)
}
