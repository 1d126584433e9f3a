package reservation

import (
	"fmt"
	"regexp"
	"strconv"
)

// Keyspace is the prefix of all keys and channels of one shop, and builds their names. The zero value stands
// for [DefaultKeyspace], which the key methods of [Scope] use.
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
	// The tag is spelt out so that a key costs one allocation: a comparison builds millions.
	return k.String() + "{a:" + s.ActivityID + ":s:" + s.SKUID +
		":v:" + strconv.FormatInt(s.Version, 10) + ":b:" + strconv.FormatInt(s.Bucket, 10) + "}:" + suffix
}

// Meta is [Scope.MetaKey] under the prefix.
func (k Keyspace) Meta(s Scope) string { return k.key(s, "meta") }

// Stock is [Scope.StockKey] under the prefix.
func (k Keyspace) Stock(s Scope) string { return k.key(s, "stock") }

// Postgres is [Scope.PostgresKey] under the prefix.
func (k Keyspace) Postgres(s Scope) string { return k.key(s, "postgres") }

// SoldOut is [Scope.SoldOutKey] under the prefix.
func (k Keyspace) SoldOut(s Scope) string { return k.key(s, "soldout") }

// User is [Scope.UserKey] under the prefix.
func (k Keyspace) User(s Scope, userID string) string { return k.key(s, "user:"+userID) }

// Reservation is [Scope.ReservationKey] under the prefix.
func (k Keyspace) Reservation(s Scope, reservationID string) string {
	return k.key(s, "resv:"+reservationID)
}

// Index is [Scope.IndexKey] under the prefix.
func (k Keyspace) Index(s Scope, index Index) string { return k.key(s, string(index)) }

// Transfer is [Scope.TransferKey] under the prefix.
func (k Keyspace) Transfer(s Scope, transferID string) string {
	return k.key(s, "transfer:"+transferID)
}

// RequestShard is [Scope.RequestShardKey] under the prefix.
func (k Keyspace) RequestShard(s Scope, shard int) string {
	return k.key(s, "req:"+strconv.Itoa(shard/100)+strconv.Itoa(shard/10%10)+strconv.Itoa(shard%10))
}

// Request is [Scope.RequestKey] under the prefix.
func (k Keyspace) Request(s Scope, requestID string) string {
	return k.RequestShard(s, RequestShard(requestID))
}

// Events is [Scope.EventsChannel] under the prefix.
func (k Keyspace) Events(s Scope) string { return k.key(s, "events") }

// CurrentVersion is [CurrentVersionKey] under the prefix.
func (k Keyspace) CurrentVersion(activityID string) string {
	return k.String() + "activity:" + activityID + ":current_version"
}
