package reservation

import (
	"fmt"
	"hash/fnv"
	"regexp"
	"strconv"
)

// RequestShards is the number of request-result hashes of a scope.
const RequestShards = 256

// Index names one of the two ZSets through which the daemon finds reservations.
type Index string

// The two indexes of a scope.
const (
	// SendPending holds reservations whose message is still to be sent, or
	// whose send has an unknown outcome, by next_retry_at_ms.
	SendPending Index = "send_pending"
	// ReservationExpiry holds undecided reservations by the time of their next
	// check. Being due means "verify", never "release".
	ReservationExpiry Index = "reservation_expiry"
)

// Payloads on a scope's events channel.
const (
	NoticeSoldOut   = "soldout"   // from the gateway that took the last unit
	NoticeAvailable = "available" // from the daemon, when units came free
)

// RequestShard is FNV-1a-32(request_id) mod 256.
func RequestShard(requestID string) int {
	h := fnv.New32a()
	_, _ = h.Write([]byte(requestID)) // hash.Hash never returns an error
	return int(h.Sum32() % RequestShards)
}

// Keyspace is the prefix of all keys and channels of one shop, and builds their names. The zero value stands
// for [DefaultKeyspace].
type Keyspace string

// DefaultKeyspace is the prefix of the contract.
const DefaultKeyspace Keyspace = "seckill:"

// A brace would move the hash tag, and a wildcard would change what SCAN and ACL patterns match.
var keyspacePattern = regexp.MustCompile(`^[A-Za-z0-9_.:/-]{0,63}[_.:/-]$`)

// Validate refuses a prefix that could not be used in patterns, or that lacks its closing separator.
func (k Keyspace) Validate() error {
	if !keyspacePattern.MatchString(k.String()) {
		return fmt.Errorf("%.70q is no key prefix: want up to 64 of A-Z a-z 0-9 _ . : / - that end in one of _ . : / -, such as \"shop:seckill:\"", string(k))
	}
	return nil
}

// String is the prefix.
func (k Keyspace) String() string {
	if k == "" {
		return string(DefaultKeyspace)
	}
	return string(k)
}

func (k Keyspace) key(s Scope, suffix string) string {
	// The tag is spelt out so that a key costs one allocation: a reconciliation builds millions.
	return k.String() + "{a:" + s.ActivityID + ":s:" + s.SKUID +
		":v:" + strconv.FormatInt(s.Version, 10) + ":b:" + strconv.FormatInt(s.Bucket, 10) + "}:" + suffix
}

// Meta is the hash of the scope's state, times and retention.
func (k Keyspace) Meta(s Scope) string { return k.key(s, "meta") }

// Stock is the hash of initial, available, reserved and released_total.
func (k Keyspace) Stock(s Scope) string { return k.key(s, "stock") }

// Postgres notes which PostgreSQL decides the scope. Only the reconciler uses it.
func (k Keyspace) Postgres(s Scope) string { return k.key(s, "postgres") }

// SoldOut is the flag that a gateway reads before it runs the script.
func (k Keyspace) SoldOut(s Scope) string { return k.key(s, "soldout") }

// User holds the reservation id of the user's live reservation.
func (k Keyspace) User(s Scope, userID string) string { return k.key(s, "user:"+userID) }

// Reservation is the reservation's hash.
func (k Keyspace) Reservation(s Scope, reservationID string) string {
	return k.key(s, "resv:"+reservationID)
}

// Index is the key of one of the two indexes.
func (k Keyspace) Index(s Scope, index Index) string { return k.key(s, string(index)) }

// Transfer is the idempotency key of a cross-bucket transfer leg.
func (k Keyspace) Transfer(s Scope, transferID string) string {
	return k.key(s, "transfer:"+transferID)
}

// RequestShard is the shard'th request-result hash, 0 ≤ shard < [RequestShards].
func (k Keyspace) RequestShard(s Scope, shard int) string {
	return k.key(s, "req:"+strconv.Itoa(shard/100)+strconv.Itoa(shard/10%10)+strconv.Itoa(shard%10))
}

// Request is the request-result hash that holds requestID.
func (k Keyspace) Request(s Scope, requestID string) string {
	return k.RequestShard(s, RequestShard(requestID))
}

// Events is the Pub/Sub channel of sell-out and restock notices.
func (k Keyspace) Events(s Scope) string { return k.key(s, "events") }

// CurrentVersion holds the version of the activity that is on sale.
func (k Keyspace) CurrentVersion(activityID string) string {
	return k.String() + "activity:" + activityID + ":current_version"
}
