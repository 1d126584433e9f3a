package client

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// Codes of a [Response] that are not codes of reserve.lua.
const (
	CodeSystemBusy     = "SYSTEM_BUSY"
	CodeInvalidRequest = "INVALID_REQUEST"
	CodeNotOnSale      = "NOT_ON_SALE"
	CodeNotFound       = "NOT_FOUND" // of a lookup
)

// Response is what a user's client is told when a request has no result.
type Response struct {
	Code      string `json:"code"`
	Retryable bool   `json:"retryable"` // ask again with the same request_id
	RequestID string `json:"request_id"`
}

// ResponseTo turns an error of [Gateway.Reserve] or [Gateway.Lookup] into a response. Unknown errors are
// SYSTEM_BUSY.
func ResponseTo(err error, requestID string) Response {
	if refused, ok := errors.AsType[*RefusedError](err); ok {
		return Response{Code: refused.Code, RequestID: refused.RequestID}
	}
	if errors.Is(err, ErrNotFound) {
		return Response{Code: CodeNotFound, RequestID: requestID}
	}
	return Response{Code: CodeSystemBusy, Retryable: true, RequestID: requestID}
}

// Kinds of a [BusyError] beside those of package lua ([lua.KindName]).
const (
	KindSKUStopped    = "sku_stopped"    // the breaker of the SKU is open
	KindScopeUnknown  = "scope_unknown"  // the ScopeSource cannot tell
	KindConfigMissing = "config_missing" // code 17: Redis has lost meta or stock, never had it, or is being rebuilt
	KindInvariant     = "invariant"      // code 19: the scope's data contradict each other
	KindNotRead       = "not_read"       // a reservation or request result could not be read
	KindCanceled      = "canceled"       // the caller's context had ended: Redis was not asked
	KindOverloaded    = "overloaded"     // shed by the queue, or by the limit on lookups: nothing was reserved
)

// BusyError means that the request has no result yet. Repeat it with the same request_id, since another one could
// take a second unit.
type BusyError struct {
	RequestID string
	Scope     reservation.Scope
	// ReservationID is the id of the request's reservation, if it has one.
	ReservationID string
	// OutcomeUnknown: this call may have taken a unit. If false, it took none.
	OutcomeUnknown bool
	Kind           string        // a stable name, as in the metrics
	Attempts       int           // to run reserve.lua
	Took           time.Duration // by the attempts
	Err            error         // may be nil
}

// LogValue implements [slog.LogValuer]. It never includes the user id.
func (e *BusyError) LogValue() slog.Value {
	attrs := []slog.Attr{
		slog.String("error", e.Error()), slog.String("kind", e.Kind), slog.String("request_id", e.RequestID),
		slog.String("activity_id", e.Scope.ActivityID), slog.String("sku_id", e.Scope.SKUID),
		slog.Int64("activity_version", e.Scope.Version), slog.Int64("bucket_id", e.Scope.Bucket),
		slog.Float64("latency_ms", float64(e.Took.Microseconds())/1000), slog.Int("retry_count", max(e.Attempts-1, 0)),
	}
	if e.ReservationID != "" {
		attrs = append(attrs, slog.String("reservation_id", e.ReservationID), slog.String("message_id", reservation.MessageID(e.ReservationID)))
	}
	switch e.Kind {
	case KindConfigMissing:
		attrs = append(attrs, slog.String("lua_code", lua.ReserveConfigMissing.String()))
	case KindInvariant:
		attrs = append(attrs, slog.String("lua_code", lua.ReserveInvariantViolation.String()))
	}
	return slog.GroupValue(attrs...)
}

func (e *BusyError) Error() string {
	text := fmt.Sprintf("request %s of %s: %s", e.RequestID, e.Scope, e.Kind)
	switch {
	case e.Scope.ActivityID == "":
		text = fmt.Sprintf("request %s: %s", e.RequestID, e.Kind)
	case e.OutcomeUnknown:
		text = fmt.Sprintf("whether request %s of %s made reservation %s is unknown", e.RequestID, e.Scope, e.ReservationID)
	}
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	return text
}

// Unwrap is what went wrong.
func (e *BusyError) Unwrap() error { return e.Err }

// Response is {code: SYSTEM_BUSY, retryable: true, request_id}.
func (e *BusyError) Response() Response { return ResponseTo(e, e.RequestID) }

// RefusedError means that repeating the request cannot help: an id is invalid, the request_id belongs to another
// user, or the SKU is not on sale.
type RefusedError struct {
	RequestID string
	Code      string // INVALID_REQUEST, NOT_ON_SALE, or the name of reserve.lua's code
	Err       error  // may be nil
}

func (e *RefusedError) Error() string {
	text := fmt.Sprintf("request %.140q refused: %s", e.RequestID, e.Code)
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	return text
}

// Unwrap is what is wrong with the request.
func (e *RefusedError) Unwrap() error { return e.Err }

// Response is {code, retryable: false, request_id}.
func (e *RefusedError) Response() Response { return ResponseTo(e, e.RequestID) }

// ErrNotFound means that every store answered, none knows the request or reservation, and no missing key could hide it.
// A purchase that has had no answer may still arrive: see [Found].SaleOver.
var ErrNotFound = errors.New("no such request or reservation")

// scriptError is the reason that reserve.lua gives beside its code.
type scriptError string

func (e scriptError) Error() string { return string(e) }

// errTTLTooLong means that Redis has refused [Options].ReservationTTL. That is no fault of the request, which can
// reserve once the option is lowered.
const errTTLTooLong scriptError = "RESERVATION_TTL_TOO_LONG"

// errorAttr logs an error as its text, even a [BusyError], and still lets a log handler inspect its type.
func errorAttr(err error) slog.Attr {
	return slog.Any("error", fmt.Errorf("%w", err))
}
