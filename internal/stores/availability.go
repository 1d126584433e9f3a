package stores

import (
	"cmp"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/reservation"
)

// Availability is what a bucket's buyers meet.
type Availability string

// The availabilities, as JSON names them.
const (
	OnSale           Availability = "on_sale"
	NotStarted       Availability = "not_started"
	Ended            Availability = "ended"
	SoldOut          Availability = "sold_out"
	Paused           Availability = "paused"
	Closed           Availability = "closed"
	NotOpened        Availability = "not_opened"         // its creation or roll is unfinished
	NotCurrent       Availability = "not_current"        // gateways sell another version
	NoCurrentVersion Availability = "no_current_version" // only gateways that remember the version sell it
	WritesRefused    Availability = "writes_refused"     // Redis answers, but takes no reservation
	Damaged          Availability = "damaged"            // its keys are lost, or its numbers do not add up
	Unknown          Availability = "unknown"            // Redis did not answer
)

// Words returns the availability for a table.
func (a Availability) Words() string { return strings.ReplaceAll(string(a), "_", " ") }

// NoVersion stands for a current version that Redis does not have.
const NoVersion = -1

// LiveBucket is a bucket as the registry and Redis have it.
type LiveBucket struct {
	pgstore.RegisteredScope

	Redis   redisstore.Snapshot
	Current int64     // the version that gateways use, or NoVersion
	Refused string    // Redis's error code for writes
	ReadAt  time.Time // stands in for Redis's clock if the snapshot failed
}

// Started reports whether the sale's start has come.
func (b LiveBucket) Started() bool { return b.nowMS() >= b.StartsAt.UnixMilli() }

// Ended reports whether the sale's end has come.
func (b LiveBucket) Ended() bool { return b.nowMS() >= b.EndsAt.UnixMilli() }

func (b LiveBucket) nowMS() int64 { return cmp.Or(b.Redis.TimeMS, b.ReadAt.UnixMilli()) }

// Availability is the one rule for whether a bucket can sell. It goes by Redis and its clock, as gateways do.
func (b LiveBucket) Availability() Availability {
	switch state := cmp.Or(string(b.Redis.State), b.State); {
	case b.Redis.Unreachable():
		return Unknown
	case b.Redis.Err != nil:
		return Damaged
	case state == reservation.ScopeClosed:
		return Closed
	case b.Ended():
		return Ended
	case state == reservation.ScopePrepared:
		return NotOpened
	case b.Current != NoVersion && b.Current != b.Scope.Version:
		return NotCurrent
	default:
		return b.availabilityInUse()
	}
}

// availabilityInUse judges a bucket that gateways send buyers to.
func (b LiveBucket) availabilityInUse() Availability {
	switch s := b.Redis; {
	case b.Refused != "":
		return WritesRefused
	case !s.Configured(), s.Initial != s.Available+s.Reserved:
		return Damaged
	case string(s.State) == reservation.ScopePaused:
		return Paused
	case string(s.State) != reservation.ScopeActive:
		return Damaged
	case !b.Started():
		return NotStarted
	case s.Available == 0:
		return SoldOut
	case b.Current == NoVersion:
		return NoCurrentVersion
	default:
		return OnSale
	}
}
