package figures

import (
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/reservation"
)

// Presence says whether Redis has a registered bucket, and if not, whether it should.
type Presence int

// The values of [PresenceOf].
const (
	Present    Presence = iota
	Unopened            // it has not been written to Redis yet
	Retired             // it is gone, after a roll had closed it and moved its units on. Nothing rebuilds it
	Drained             // it is gone, after its sale had ended and drained. It needs a rebuild only to sell again
	Abandoned           // it is gone with its units, and is closed
	Lost                // it is gone with its units, and must be rebuilt or closed
	Unreadable          // Redis did not answer, or answered with an error
)

// PresenceOf compares a bucket's registration with its snapshot.
func PresenceOf(bucket pgstore.RegisteredScope, s redisstore.Snapshot) Presence {
	answered := s.Err == nil
	closed := bucket.State == reservation.ScopeClosed

	switch {
	case answered && s.Configured():
		return Present
	case answered && closed && bucket.Rolled:
		return Retired
	case bucket.ConfirmedAt.IsZero():
		return Unopened
	case !answered:
		return Unreadable
	case bucket.EndedAndDrained():
		return Drained
	case closed:
		return Abandoned
	default:
		return Lost
	}
}

// Countable reports whether the bucket's units can be accounted for: from Redis, the registry or the orders.
func (p Presence) Countable() bool { return p == Present || p == Unopened || p == Retired }
