package reservation

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
)

// RequestResult is the answer that a request was given. It is kept as long as the scope.
type RequestResult struct {
	Code          int64  // 0 or 10 to 15
	ReservationID string // for codes 0 and 10
	Remaining     int64  // −1: not known
	Status        string // the code's name, QUEUED, or the status that a rebuilt result had
	UserID        string
}

// Codes of results that name a reservation, and the last one that is kept.
const (
	resultAccepted     = 0
	resultHadOne       = 10
	resultLast         = 15
	remainingUnknown   = -1
	requestResultParts = 5
)

// ParseRequestResult reads `code|reservation_id|remaining|status|user_id`. An error means that
// reserve.lua would not replay the value. It never contains the user id.
//
// Code, reservation and user are returned even with an error, if they can be read. restore.lua and
// adopt_orphan.lua read only those, so a wrong number must not hide a reservation.
func ParseRequestResult(value string) (RequestResult, error) {
	parts := make([]string, 0, requestResultParts) // stays on the stack, unlike the result of Split
	for part := range strings.SplitSeq(value, "|") {
		parts = append(parts, part)
	}
	if len(parts) != requestResultParts {
		return RequestResult{}, noResult(value, fmt.Errorf("want %d parts", requestResultParts))
	}
	code, err := ParseNumber(parts[0])
	if err != nil {
		return RequestResult{}, noResult(value, fmt.Errorf("code: %w", err))
	}
	r := RequestResult{Code: code, UserID: parts[4]}
	if ValidateID(parts[1]) == nil {
		r.ReservationID = parts[1]
	}
	var remainingErr error
	r.Remaining, remainingErr = parseRemaining(parts[2])
	if err := cmp.Or(checkNamed(code, parts[1]), remainingErr, checkWords(parts[3], parts[4])); err != nil {
		return r, noResult(value, err)
	}
	r.Status = parts[3]
	return r, nil
}

// checkNamed: codes 0 and 10 name a reservation, and 11 to 15 none.
func checkNamed(code int64, reservationID string) error {
	switch names := code == resultAccepted || code == resultHadOne; {
	case !names && (code < resultHadOne || code > resultLast):
		return fmt.Errorf("code %d is never kept", code)
	case !names && reservationID != "":
		return fmt.Errorf("code %d names no reservation", code)
	case names && ValidateID(reservationID) != nil:
		return fmt.Errorf("reservation_id: %w", ErrInvalidID)
	default:
		return nil
	}
}

func checkWords(status, userID string) error {
	if status == "" || strings.ContainsFunc(status, func(c rune) bool { return (c < 'A' || c > 'Z') && c != '_' }) {
		return errors.New("status: want capital letters")
	}
	if err := ValidateBuyerID(userID); err != nil {
		return fmt.Errorf("user_id: %w", err)
	}
	return nil
}

// Accepted reports whether the request created ReservationID.
func (r RequestResult) Accepted() bool { return r.Code == resultAccepted && r.ReservationID != "" }

// Accepts reports whether the request made the reservation.
func (r RequestResult) Accepts(reservationID string) bool {
	return r.Accepted() && r.ReservationID == reservationID
}

// parseRemaining reads a number of units, or −1.
func parseRemaining(text string) (int64, error) {
	if text == "-1" {
		return remainingUnknown, nil
	}
	n, err := ParseNumber(text)
	if err != nil {
		return remainingUnknown, fmt.Errorf("remaining: %w", err)
	}
	return n, nil
}

func noResult(value string, why error) error {
	return fmt.Errorf("%.80q is no request result: %w", RequestResultWithoutUser(value), why)
}

// RequestResultWithoutUser masks the user id in a value, so that it can be shown.
func RequestResultWithoutUser(value string) string {
	parts := strings.SplitN(value, "|", requestResultParts)
	if len(parts) == requestResultParts {
		parts[requestResultParts-1] = "…"
	}
	return strings.Join(parts, "|")
}
