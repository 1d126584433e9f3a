package fencer

import (
	"time"

	"github.com/seckill/reconciler/fencer/earlyrecovery"
	"github.com/seckill/reconciler/reservation"
)

// Early recovery was released as a part of this package. These names keep its programs working.
type (
	// FirstLook walks all undecided reservations. It finds out what their buyers wait for, and does what may be done
	// before they expire.
	FirstLook = earlyrecovery.Walk
	// Seen is the result of one pass of [FirstLook].
	Seen = earlyrecovery.Seen
	// EarlySender sends a message once more before its reservation expires.
	EarlySender = earlyrecovery.Sender
	// BlockedSends is an optional part of an [EarlySender]. Without it, a message that no broker took waits for the expiry.
	BlockedSends = earlyrecovery.BlockedSends
	// Consumers tells how far the order consumers have got.
	Consumers = earlyrecovery.Consumers
)

// CountedFrom is the age from which a reservation without an answer counts as a buyer who waits.
func CountedFrom(p reservation.Policy) time.Duration { return earlyrecovery.CountedFrom(p) }
