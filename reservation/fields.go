package reservation

import (
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// contractFields reads each of [Fields] from a reservation.
var contractFields = map[string]func(*Reservation) string{
	"reservation_id":   func(r *Reservation) string { return r.ID },
	"request_id":       func(r *Reservation) string { return r.RequestID },
	"message_id":       func(r *Reservation) string { return r.MessageID },
	"activity_id":      func(r *Reservation) string { return r.ActivityID },
	"sku_id":           func(r *Reservation) string { return r.SKUID },
	"user_id":          func(r *Reservation) string { return r.UserID },
	"activity_version": func(r *Reservation) string { return decimal(r.Version) },
	"bucket_id":        func(r *Reservation) string { return decimal(r.Bucket) },
	"status":           func(r *Reservation) string { return string(r.Status) },
	"reserved_at_ms":   func(r *Reservation) string { return decimal(r.ReservedAtMS) },
	"expires_at_ms":    func(r *Reservation) string { return decimal(r.ExpiresAtMS) },
	"updated_at_ms":    func(r *Reservation) string { return decimal(r.UpdatedAtMS) },
	"order_id":         func(r *Reservation) string { return r.OrderID },
	"error_code":       func(r *Reservation) string { return r.ErrorCode },
	"release_reason":   func(r *Reservation) string { return r.ReleaseReason },
	"released_at_ms":   func(r *Reservation) string { return decimal(r.ReleasedAtMS) },
	"schema_version":   func(r *Reservation) string { return decimal(r.SchemaVersion) },
	"retry_count":      func(r *Reservation) string { return decimal(r.RetryCount) },
	"send_count":       func(r *Reservation) string { return decimal(r.SendCount) },
	"resend_count":     func(r *Reservation) string { return decimal(r.ResendCount) },
	"last_sent_at_ms":  func(r *Reservation) string { return decimal(r.LastSentAtMS) },
	"mq_position":      func(r *Reservation) string { return r.Position },
}

func decimal(n int64) string { return strconv.FormatInt(n, 10) }

// Field returns a field of the hash, and whether it is there. Of the contract's fields, an absent number is 0 and
// an empty text is absent. One of the shop's own may be empty.
func (r Reservation) Field(name string) (string, bool) {
	if read := contractFields[name]; read != nil {
		value := read(&r)
		return value, value != ""
	}
	for own, value := range r.Own.All() {
		if own == name {
			return value, true
		}
	}
	return "", false
}

// OwnFields are the fields that a shop has added to a hash. They are packed into a string, so that a [Reservation]
// stays comparable: each name and value is quoted as in Go.
type OwnFields string

// NewOwnFields packs the extra fields of a purchase. It checks nothing.
func NewOwnFields(fields map[string]string) OwnFields {
	return pack(slices.Collect(maps.Keys(fields)), fields)
}

// packOwn packs those fields of a hash that are not the contract's.
func packOwn(fields map[string]string) OwnFields {
	var names []string
	for name := range fields {
		if contractFields[name] == nil && !strings.HasPrefix(name, notePrefix) {
			names = append(names, name)
		}
	}
	return pack(names, fields)
}

func pack(names []string, fields map[string]string) OwnFields {
	slices.Sort(names)
	var packed []byte
	for _, name := range names {
		packed = strconv.AppendQuote(strconv.AppendQuote(packed, name), fields[name])
	}
	return OwnFields(packed)
}

// All yields the names and values, by name.
func (o OwnFields) All() iter.Seq2[string, string] {
	return func(yield func(name, value string) bool) {
		rest := string(o)
		next := func() (string, bool) {
			quoted, _ := strconv.QuotedPrefix(rest) // empty at the end, which Unquote refuses
			rest = rest[len(quoted):]
			text, err := strconv.Unquote(quoted)
			return text, err == nil
		}
		for {
			name, _ := next()
			if value, more := next(); !more || !yield(name, value) {
				return
			}
		}
	}
}

// InScope returns the reservation with the scope of its key, since an old gateway's hash may lack those fields.
func (m Member) InScope() Reservation {
	r := m.Reservation
	r.ActivityID, r.SKUID, r.Version, r.Bucket = m.Scope.ActivityID, m.Scope.SKUID, m.Scope.Version, m.Scope.Bucket
	return r
}
