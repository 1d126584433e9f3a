package reservation

import "hash/fnv"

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

// MetaKey is the hash of the scope's state, times and retention.
func (s Scope) MetaKey() string { return DefaultKeyspace.Meta(s) }

// StockKey is the hash of initial, available, reserved and released_total.
func (s Scope) StockKey() string { return DefaultKeyspace.Stock(s) }

// PostgresKey notes which PostgreSQL decides the scope. Only the reconciler uses it.
func (s Scope) PostgresKey() string { return DefaultKeyspace.Postgres(s) }

// SoldOutKey is the marker that a gateway reads before it runs the script.
func (s Scope) SoldOutKey() string { return DefaultKeyspace.SoldOut(s) }

// UserKey holds the reservation id of the user's live reservation.
func (s Scope) UserKey(userID string) string { return DefaultKeyspace.User(s, userID) }

// ReservationKey is the reservation's hash.
func (s Scope) ReservationKey(reservationID string) string {
	return DefaultKeyspace.Reservation(s, reservationID)
}

// IndexKey is the key of one of the two indexes.
func (s Scope) IndexKey(index Index) string { return DefaultKeyspace.Index(s, index) }

// TransferKey is the idempotency marker of a cross-bucket transfer leg.
func (s Scope) TransferKey(transferID string) string { return DefaultKeyspace.Transfer(s, transferID) }

// RequestShardKey is the shard'th request-result hash, 0 ≤ shard < [RequestShards].
func (s Scope) RequestShardKey(shard int) string {
	return DefaultKeyspace.RequestShard(s, shard)
}

// RequestKey is the request-result hash that holds requestID.
func (s Scope) RequestKey(requestID string) string {
	return DefaultKeyspace.Request(s, requestID)
}

// EventsChannel is the Pub/Sub channel of sell-out and restock notices.
func (s Scope) EventsChannel() string { return DefaultKeyspace.Events(s) }

// Payloads on a scope's events channel.
const (
	NoticeSoldOut   = "soldout"   // from the gateway that took the last unit
	NoticeAvailable = "available" // from the daemon, when units came free
)

// CurrentVersionKey holds the version of the activity that is on sale.
func CurrentVersionKey(activityID string) string {
	return DefaultKeyspace.CurrentVersion(activityID)
}

// RequestShard is FNV-1a-32(request_id) mod 256.
func RequestShard(requestID string) int {
	h := fnv.New32a()
	_, _ = h.Write([]byte(requestID)) // hash.Hash never returns an error
	return int(h.Sum32() % RequestShards)
}
