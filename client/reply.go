package client

import (
	"cmp"
	"errors"
	"hash/crc32"
	"time"
)

// Next is what the buyer's app does after a [Reply].
type Next string

// The next steps.
const (
	NextStop   Next = "stop"
	NextRepeat Next = "repeat" // the purchase, with the same ids and without [Request].FirstAttempt
	NextPoll   Next = "poll"   // with [Gateway.Lookup]
)

// Reply is what the buyer's app is told. An app that follows Next needs no table of codes.
type Reply struct {
	Code         string `json:"code"`
	Next         Next   `json:"next"`
	RetryAfterMS int64  `json:"retry_after_ms"` // the pause before the next step
	// Final means that Code is the request's outcome. After a refusal that is not final, the app may stop. If it
	// repeats the purchase instead, it ends up with an answer that Redis has stored. After a NOT_FOUND that is not
	// final, a purchase that has had no answer may still arrive.
	Final bool `json:"final"`
	// Version is that of the reservation which a lookup by user has found. In other replies it is 0.
	Version       int64  `json:"version,omitempty"`
	RequestID     string `json:"request_id,omitempty"`
	ReservationID string `json:"reservation_id,omitempty"`
	OrderID       string `json:"order_id,omitempty"`
}

// ReplyToReserve turns the outcome of [Gateway.Reserve] into a reply. Unlike [ResponseTo], it answers SYSTEM_BUSY if
// [Options].ReservationTTL would outlast the sale's retention.
func ReplyToReserve(r Result, err error) Reply {
	if err != nil {
		return replyToError(err, r.Request.RequestID, NextRepeat)
	}
	reply := replyToState(r.Request.RequestID, Found{
		State: r.State(), ReservationID: r.ReservationID, OrderID: r.Reservation.OrderID, Reservation: r.Reservation,
	})
	reply.Final = reply.Final && !r.Local
	return reply
}

// ReplyToLookup turns the outcome of [Gateway.Lookup] into a reply. Its Next is never [NextRepeat], which would turn a
// status check into a purchase.
func ReplyToLookup(q Query, found Found, err error) Reply {
	if err == nil {
		reply := replyToState(cmp.Or(q.RequestID, found.RequestID), found)
		if q.byUser() {
			reply.Version = found.Scope.Version
		}

		return reply
	}

	reply := replyToError(err, q.RequestID, NextPoll)

	switch {
	case reply.Code == CodeNotFound:
		reply.Final = found.SaleOver
	case reply.Next == NextPoll && q.RequestID == "":
		reply.RetryAfterMS = busyPauseMS(q.UserID + q.ReservationID)
	}

	return reply
}

// A queued buyer pauses for an eighth of the reservation's age, so that a consumer's backlog does not multiply the polls.
const (
	minQueuedPause = 500 * time.Millisecond
	maxQueuedPause = 5 * time.Second
)

func replyToState(requestID string, f Found) Reply {
	reply := Reply{Code: string(f.State), Next: NextStop, Final: true, RequestID: requestID, ReservationID: f.ReservationID, OrderID: f.OrderID}
	if f.State == StateQueued {
		age := time.Since(time.UnixMilli(f.Reservation.ReservedAtMS))
		reply.Next, reply.Final = NextPoll, false
		reply.RetryAfterMS = min(max(age/8, minQueuedPause), maxQueuedPause).Milliseconds()
	}
	return reply
}

func replyToError(err error, requestID string, again Next) Reply {
	response := ResponseTo(err, requestID)
	if errors.Is(err, errTTLTooLong) {
		response.Code, response.Retryable = CodeSystemBusy, true
	}
	if !response.Retryable {
		// An invalid request was not decided: a corrected one may still reserve.
		return Reply{Code: response.Code, Next: NextStop, Final: response.Code != CodeInvalidRequest, RequestID: requestID}
	}

	return Reply{Code: response.Code, Next: again, RetryAfterMS: busyPauseMS(requestID), RequestID: requestID}
}

// busyPauseMS varies with the id, because buyers who were shed together must not all come back together.
func busyPauseMS(id string) int64 {
	delay := retryDelay.Milliseconds()
	jitter := int64(crc32.ChecksumIEEE([]byte(id))) % (delay / 2)

	return delay*3/4 + jitter
}
