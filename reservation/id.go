package reservation

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"strings"
)

// idLength is the length of a reservation_id.
const idLength = 26

var idByte = func() (allowed [256]bool) {
	for _, c := range "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-" {
		allowed[c] = true
	}
	return allowed
}()

// isID reports whether text is 1 to 128 characters of an identifier. It runs for every id of every page, where a
// regular expression costs many times as much.
func isID(text string) bool {
	for _, c := range []byte(text) {
		if !idByte[c] {
			return false
		}
	}
	return text != "" && len(text) <= 128
}

// ErrInvalidID means that a string is not an identifier of the contract.
var ErrInvalidID = errors.New("identifiers are 1 to 128 of A-Z a-z 0-9 _ -")

// ValidateID checks a reservation id, or a request id that is given to this project's reserve.lua.
func ValidateID(id string) error {
	if !isID(id) {
		return fmt.Errorf("%.140q: %w", id, ErrInvalidID)
	}
	return nil
}

// idError refuses an id of a kind that allows more than [ValidateID]. It is an [ErrInvalidID] that names its own rule.
type idError string

func (e idError) Error() string { return string(e) }

// Is makes it an [ErrInvalidID].
func (idError) Is(target error) bool { return target == ErrInvalidID }

const (
	errSaleID  = idError("activity and SKU ids are 1 to 128 of A-Z a-z 0-9 _ - . and not dots alone")
	errBuyerID = idError("user and request ids are 1 to 128 bytes without { } |")
	errUserID  = idError("user ids are 1 to 128 of A-Z a-z 0-9 _ - @ . + : / =")
)

// ValidateUserID checks a user id that is given to this project's reserve.lua: like [ValidateID], and with
// @ . + : / =, as in an e-mail address or a phone number. The error does not show the id.
func ValidateUserID(id string) error {
	if id == "" || len(id) > 128 {
		return errUserID
	}

	for _, c := range []byte(id) {
		if !idByte[c] && strings.IndexByte("@.+:/=", c) < 0 {
			return errUserID
		}
	}

	return nil
}

// ValidateSaleID checks an activity or SKU id: like [ValidateID], and with dots, as in SW10002.1.
// Dots alone are refused, because they could not be part of a URL's path.
func ValidateSaleID(id string) error {
	if !isID(strings.ReplaceAll(id, ".", "-")) || strings.Trim(id, ".") == "" {
		return fmt.Errorf("%.140q: %w", id, errSaleID)
	}
	return nil
}

// ValidateBuyerID checks a user or request id as a shop's own scripts may use it, such as a name in Chinese. Only
// what would break a hash tag or a request result is refused. The error does not show the id.
func ValidateBuyerID(id string) error {
	if id == "" || len(id) > 128 || strings.ContainsAny(id, "{}|") {
		return errBuyerID
	}
	return nil
}

// ValidateMessageID is [ValidateID] for message ids, which also contain ':'.
func ValidateMessageID(id string) error {
	if !isID(strings.ReplaceAll(id, ":", "-")) {
		return fmt.Errorf("%.140q: %w (message ids also :)", id, ErrInvalidID)
	}
	return nil
}

var idEncoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// NewID derives the reservation_id of a request: the same request always gets
// the same id, so that asking again after an unknown outcome is safe. secret is
// pinned per activity version.
func NewID(secret []byte, activityID, skuID, userID, requestID string) string {
	mac := hmac.New(sha256.New, secret)
	_, _ = mac.Write([]byte(activityID + "\x00" + skuID + "\x00" + userID + "\x00" + requestID))
	return idEncoding.EncodeToString(mac.Sum(nil))[:idLength]
}

// MessageID is the key of the reservation's order message. It never changes,
// however often the message is sent.
func MessageID(reservationID string) string { return "reserve-order:" + reservationID + ":v1" }
